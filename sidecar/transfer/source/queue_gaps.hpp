// Queue gaps: reports the messages that a queue held, but that its backup cannot provide.
#pragma once

#include "sidecar/contents/queue_result.hpp"
#include "sidecar/contents/recorded_counts.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <functional>

namespace hot_backup {

// Names the last earlier backup that omits nothing, from which the stated loss has counted.
std::string earlier_backup_hint(const BackupSet& backup);

class QueueGaps {
public:
    // Corrupt statistics and unreadable parts cause a warning: they must not prevent a restore.
    QueueGaps(const BackupSet& backup, std::function<void(const std::string&)> warn);

    // Warns of the omissions that were already known when the backup was created. Those of
    // transient messages that it was to include are also losses.
    void warn_of_omissions(const QueueName& queue) const;

    // The result of a queue whose source is this backup, once it was checked.
    QueueResult result_of(const QueueName& queue) const;
    // Whether the backup was meant to include the queue's transient messages, and could not.
    bool omits_requested(const QueueName& queue) const;

    // These add what they find to losses().
    void check_files(const QueueName& queue, const QueueCounts& counts);
    // `messages`: the queue's total message count in a booted broker, if known.
    void check_booted(const QueueName& queue, std::optional<std::uint64_t> messages);
    // `what` is stored by each node separately, outside of any queue.
    void check_node_local(const std::string& what);
    const std::vector<Error>& losses() const noexcept { return losses_; }

private:
    void check_omissions(const QueueName& queue);
    void check_count(const QueueName& queue, std::uint64_t messages,
                     std::optional<std::uint64_t> transient);

    std::function<void(const std::string&)> warn_;
    std::vector<UnavailablePart> unavailable_;
    RecordedCounts recorded_;
    Timestamp instant_;
    std::vector<Coverage>
        omitting_;  // of the nodes that lack transient messages that were requested
    std::string omission_hint_;
    std::vector<Error> losses_;
    std::map<QueueName, std::string> lost_;  // the last loss of each queue
};

}  // namespace hot_backup
