// Content comparison: consumes the queues of a booted backup, and matches each with what the queue
// readers find in the backup's files.
//
// In a cluster the election decides whether the unconfirmed tail of a log stays. So a quorum queue
// may equal any member that can win, and a stream is compared with one replica as far as both go;
// queue_differences.hpp checks where it ends.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/recorded_counts.hpp"
#include "sidecar/definitions/shortfall.hpp"
#include "sidecar/drill/message_matcher.hpp"
#include "sidecar/sandbox/queue_differences.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"

namespace hot_backup {

// Called often, with the bytes that were consumed so far.
using ComparisonProgress = std::function<void(std::uint64_t bytes)>;

struct ContentVerdict {
    std::uint64_t messages = 0;  // the number that matched
    std::optional<MessageMismatch> mismatch = {};
    std::string obstacle = {};  // why one side cannot be read; empty: it was compared
};

class ContentComparison {
public:
    // `source` is `backup` booted with RabbitMQ `booted_version`; `started` is what its queues
    // reported after the boot. `nodes` are in the order of `source`. `backup` and `nodes` outlive
    // it. Error: a queue that had started no longer runs.
    ContentComparison(const BackupSet& backup, const std::vector<NodeFiles>& nodes,
                      SourceNodes source, const std::vector<ServedNode>& started,
                      const std::string& booted_version, std::function<void()> interrupt,
                      ComparisonProgress progress);

    std::vector<QueueName> running_queues() const;
    // Checks the files against the recorded count; uses the booted queue if they are unreadable.
    std::optional<Shortfall> shortfall(const QueueName& queue);
    // Compares a running queue. Call it once, as it drains the queue. Throws if a broker exited.
    ContentVerdict compare(const QueueName& queue);

private:
    void keep_alive() const;
    const SourceNode& replica_to_read(const Contents& stream) const;
    std::vector<MessageMatcher> open_files(const QueueName& queue, const Contents& contents);
    ContentVerdict consume(const QueueName& queue, const Contents& contents,
                           std::vector<MessageMatcher>& matchers);

    const std::vector<NodeFiles>& nodes_;
    SandboxSource source_;
    bool same_version_;
    std::function<void()> interrupt_;
    ComparisonProgress progress_;
    std::uint64_t consumed_bytes_ = 0;
    BackupQueues files_;
    RecordedCounts recorded_;
};

}  // namespace hot_backup
