// Removed in period: adds to the messages of a period those that only the undo log has, because
// they entered a classic queue and were purged, deleted or discarded between two backups.
#pragma once

#include "sidecar/contents/replay/backup_chain.hpp"
#include "sidecar/transfer/source/period_queues.hpp"
#include "sidecar/undo/events/removal.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace hot_backup {

class WithRemovedMessages final : public QueueSource {
public:
    // `backups` and the repositories outlive it.
    WithRemovedMessages(PeriodSource& backups, const std::vector<Repository>& repositories,
                        const Period& period, const Poll& poll);

    // Finds the recorded events of these queues in the period. Others get no further messages.
    void find_events(const std::set<QueueName>& queues);
    bool has_events(const QueueName& queue) const { return events_.contains(queue); }

    Kind kind() const override { return Kind::period; }
    std::optional<std::uint64_t> count(const QueueName&) override { return std::nullopt; }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) override;
    bool had_other_type(const QueueName& stream, const Poll& poll) const override {
        return backups_.had_other_type(stream, poll);
    }

private:
    PeriodSource& backups_;
    Period period_;
    BackupChain chain_;
    std::map<QueueName, std::vector<RemovalEvent>> events_;  // the oldest first
};

}  // namespace hot_backup
