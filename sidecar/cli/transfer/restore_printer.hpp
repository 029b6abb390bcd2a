// Restore printer: prints the events of a restore job, for `restore` and `undo`.
#pragma once

#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/transfer/restore_progress.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

std::size_t count_complete_queues(const RestoreResult& result);

class RestorePrinter final : public RestoreListener {
public:
    RestorePrinter(const RestoreRequest& request, Output& output, bool is_undo = false)
        : request_(request), output_(output), is_undo_(is_undo) {}

    // Names the backup before the job starts, which then does not repeat that.
    void announce(const BackupOrigin& origin);

    void not_pinned(const std::string& reason) override;
    void started(const BackupOrigin& origin, const BackupSet& backup,
                 const std::optional<Period>& period, const NodeIdentity& target) override;
    void planned(const TransferPlan& plan) override;
    void resuming(const std::string& journal) override;
    void appending_to(const PlannedQueue& queue) override;
    void surveyed(const QueueSurvey& survey) override;
    void already_present(const QueueName& queue, const PresentCounts& present) override;
    void predicted(const TransferPlan& plan,
                   const std::map<QueueName, ExpectedCount>& counts) override;
    void assessed(const TransferPlan& plan, const std::vector<Eviction>& evictions) override;
    void declaring(const WorkDone& work) override;
    void declared(const TransferPlan& plan, std::uint64_t definitions) override;
    void progress(const PlannedQueue& queue, std::uint64_t, std::uint64_t bytes) override;
    void advanced(const PlannedQueue& queue, const WorkDone& work) override;
    void blocked(const std::vector<std::string>& alarms) override;
    void delivered(const QueueOutcome& outcome) override;
    void plugin_state(const std::vector<StateNotice>& notices) override;
    void warning(const std::string& text) override { output_.warning(printable(text)); }
    void failed(const Failures& failures) override { print_failures(failures, output_); }

    void compared(const std::vector<DefinitionFinding>& differences) override {
        print_differences(differences, output_);
    }
    void finished(const TransferPlan& plan) override;
    // Whether the target is the broker that was backed up.
    bool is_own_backup() const { return is_own_backup_; }
    // Empty until the job has started.
    const std::string& backup() const { return backup_; }
    const std::vector<QueueName>& empty_queues() const { return empty_queues_; }
    const std::vector<QueueName>& unreadable_queues() const { return unreadable_queues_; }

    // Prints the closing lines, and returns the totals for a summary.
    OrderedJson print_result(const RestoreResult& result);
    // Also prints the summary, and throws if anything failed. `summary` has the command's own
    // fields, and `print_next_steps` follows it even after a failure.
    void conclude(
        const RestoreResult& result, const OrderedJson& summary,
        const std::function<void()>& print_next_steps = [] {});

private:
    // Whether one summary replaces the lines about what went as planned.
    bool is_summarized() const;
    bool may_say_complete() const;
    void print_summary(const RestoreResult& result, std::size_t complete);
    void print_period(const Period& period);
    // With VHOST/NAME beside --vhost, either reading may have been meant.
    void warn_about_vhost_with_queue(const TransferPlan& plan);
    const RestoreRequest& request_;
    Output& output_;
    bool is_undo_;
    RestoreProgress progress_;
    std::string node_;
    std::string backup_;
    std::string announced_;
    bool is_own_backup_ = false;
    std::vector<QueueName> empty_queues_;
    std::vector<QueueName> unreadable_queues_;
    std::optional<std::string> stream_warning_;
};

}  // namespace hot_backup
