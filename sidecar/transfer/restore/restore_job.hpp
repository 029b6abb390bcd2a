// Restore job: restores queues from a backup or a period into a live broker.
//
// It chooses and pins the backups, plans, selects a source for each queue, declares the missing
// definitions and delivers the messages. Repeating an interrupted request resumes it.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/sandbox/sandbox.hpp"
#include "sidecar/transfer/restore/queue_survey.hpp"
#include "sidecar/transfer/restore/restore_request.hpp"

namespace hot_backup {

// The resources that the caller configures. The job calls each function only if it needs it.
struct RestoreEnvironment {
    std::vector<Repository> repositories;  // the first has the backups, the others cluster parts
    std::function<std::unique_ptr<TransferTarget>()> connect;
    std::function<BackupOrigin()> choose_backup;  // not called if a journal has the backup
    std::function<Period()> choose_period;        // not called if a journal has the period
    std::function<std::unique_ptr<BootedBackup>(const BackupSet&, const Poll&)> boot;
    // The off-site copy of the first repository; no repository if there is none.
    std::function<std::vector<Repository>()> open_copy = {};
    // Called before the plan is made. It may change the target, and what the job wants of it.
    std::function<void(const BackupSet&, BackupQueues&, TransferTarget&, DefinitionWishes&)>
        prepare_target = {};
};

struct ExpectedCount {
    std::uint64_t messages = 0;
    bool estimated = true;  // from the broker's statistics
};

// Events in their usual order. Texts contain unescaped names. An exception interrupts the job.
class RestoreListener : public TransferListener {
public:
    virtual void not_pinned(const std::string& /*reason*/) {}
    // For a period, the backup provides the definitions.
    virtual void started(const BackupOrigin&, const BackupSet&, const std::optional<Period>&,
                         const NodeIdentity& /*target*/) {}
    virtual void resuming(const std::string& /*journal*/) {}
    virtual void planned(const TransferPlan&) {}
    virtual void appending_to(const PlannedQueue& /*non_empty*/) {}
    virtual void surveyed(const QueueSurvey&) {}

    // Only in a dry run.
    virtual void already_present(const QueueName&, const PresentCounts&) {}
    virtual void predicted(const TransferPlan&, const std::map<QueueName, ExpectedCount>&) {}

    // Evictions of live messages end the job after this, unless the request allows them.
    virtual void assessed(const TransferPlan&, const std::vector<Eviction>&) {}

    // The target has not been changed before the declarations.
    virtual void declared(const TransferPlan&, std::uint64_t /*definitions*/) {}
    virtual void delivered(const QueueOutcome&) {}
    virtual void plugin_state(const std::vector<StateNotice>&) {}
    // For whole vhosts: the differences from the backup that the plan has not named.
    virtual void compared(const std::vector<DefinitionFinding>&) {}
    virtual void finished(const TransferPlan&) {}

    // These may be called at any time. The job continues.
    virtual void warning(const std::string&) {}
    virtual void failed(const Failures&) {}
};

struct RestoreResult {
    BackupOrigin origin;
    TransferPlan plan = {};  // as executed: without unreadable and refused queues
    Failures failures = {};  // the restore is complete only if this is empty
    std::uint64_t declared = 0;
    std::uint64_t delayed = 0;  // messages delivered to exchanges
    // Totals over all queues, as in QueueOutcome.
    std::uint64_t messages = 0;
    std::uint64_t earlier = 0;
    std::uint64_t present = 0;
    std::uint64_t restored_earlier = 0;
    std::uint64_t expired = 0;
    std::uint64_t doubtful = 0;
    std::uint64_t unroutable = 0;
    std::uint64_t rescheduled = 0;         // by --overdue
    std::vector<QueueResult> queues = {};  // except in an undo, a gap implies a failure
    // The messages that each target queue got, or in a dry run would get.
    std::map<QueueName, std::uint64_t> counts = {};
    std::vector<DefinitionFinding> differences = {};  // as in RestoreListener::compared()
};

// Failures of single queues and definitions are in the result; any other Error is thrown. Call it
// on the main thread, since it may boot a sandbox.
[[nodiscard]] RestoreResult restore_queues(const RestoreRequest& request,
                                           const RestoreEnvironment& environment,
                                           RestoreListener& listener);

}  // namespace hot_backup
