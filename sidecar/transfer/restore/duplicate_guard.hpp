// Duplicate guard: applies the decisions of KnownMessages to all queues of a restore job. It locks
// the queues, journals what they skip, and prepares the receipts for later restores.
#pragma once

#include "sidecar/transfer/restore/known_messages.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

class DuplicateGuard {
public:
    struct Sources {
        // By a queue's name in the plan. Null if only a sandbox can read it.
        std::function<QueueSource*(const QueueName&)> readable;
        std::function<SourceName(const QueueName&)> name_of;
    };

    // The references of `job` and `rules` outlive it. It locks the plan's queues against other
    // restores, unless it is a dry run. Error locked: one of them is in progress.
    DuplicateGuard(const SourceContext& job, const ReadingRules& rules, const BackupOrigin& origin,
                   const TransferPlan& plan, Sources sources);

    // Whether another restore has changed the target since this time.
    bool has_restore_since(Timestamp time) const { return receipts_.has_any_since(time); }
    // Why the stream cannot get its messages at their offsets; empty if it can, or need not.
    std::string find_offset_obstacle(const PlannedQueue& queue) const;
    // Returns the queues that must get nothing, by their names in the backup.
    std::map<QueueName, Error> decide(const TransferPlan& plan);
    // Call it for each new plan.
    void apply(TransferPlan& plan) const;

    std::uint64_t consumed_since_restore(const QueueName& queue) const {
        return known_.consumed_since_restore(queue);
    }
    const ReceiptJob& receipt_job() const noexcept { return restore_.job; }
    // As for RestoreAccount::begin_deliveries().
    std::map<QueueName, DeliveryRecord> records(const TransferPlan& plan) const;

private:
    QueueSelection selection_of(const PlannedQueue& queue) const;
    std::string selection_digest(const std::string& source, const QueueName& name) const;
    SkippedMessages decide(const PlannedQueue& queue);
    void decide_for_undo(const TransferPlan& plan);

    SourceContext job_;
    Sources sources_;
    Receipts receipts_;
    NewRestore restore_;
    KnownMessages known_;
    std::map<QueueName, std::shared_ptr<const SkippedMessages>> skipped_;  // by target queue
    std::map<QueueName, DelayedMessages> delayed_;                         // by target exchange
};

}  // namespace hot_backup
