// Restore source: all that a restore job does differently for one backup, a period and an undo.
//
// A source provides the queues' messages, says which queues it can read, and vouches for them in
// the job's account, or reports what they lack.
#pragma once

#include "sidecar/repository/pin_set.hpp"
#include "sidecar/transfer/restore/restore_account.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/transfer/source/queue_gaps.hpp"

namespace hot_backup {

struct ChosenBackups {
    BackupOrigin definitions;
    std::optional<Period> period = {};
    std::optional<Error> passed_over = {};  // why the definitions are not those of a newer backup
};

// Chooses the backups, and pins them unless it is a dry run. A resumed restore reads the same
// backups as its first attempt, even if there are newer ones.
ChosenBackups choose_source_backups(const RestoreRequest& request,
                                    const RestoreEnvironment& environment, PinSet& pins,
                                    const WarningSink& warn);
// The failure of a restore that has passed over the newest backup.
Error older_backup_used(const std::string& used, Timestamp used_instant, const std::string& newest,
                        Timestamp newest_instant, const std::string& reason);

// The parts of the job that its source works with. They outlive the source.
struct SourceContext {
    const RestoreRequest& request;
    const TransferRequest& scope;  // without the queues that the job has given up
    const std::vector<Repository>& repositories;
    const BackupSet& backup;  // provides the definitions
    BackupQueues& files;      // of that backup
    QueueGaps& gaps;          // likewise
    TransferTarget& target;
    RestoreAccount& account;
    const std::unique_ptr<Journal>& journal;  // null until the job opens one
    RestoreListener& listener;
    Poll poll;
    std::function<void(const Error&)> fail;              // the job continues, and keeps its journal
    std::function<std::vector<Repository>()> open_copy;  // as in RestoreEnvironment
    std::function<void(const std::vector<Repository>&, const std::string& backup)> pin;
    bool is_same_timeline = false;  // the target is the broker that was backed up, and no clone
};

// Where the messages of one queue come from.
struct SourceName {
    std::string key;          // equal only for the same messages
    Timestamp since;          // all of them were in the queue then, or later
    std::string backup = {};  // set if they are the queue's messages in this backup
};

class RestoreSource {
public:
    virtual ~RestoreSource() = default;

    // The messages of the queues that survey() finds readable.
    virtual QueueSource& queues() = 0;
    virtual BackupQueues& files_of(const QueueName& /*stream*/) { return job_.files; }
    // After survey().
    virtual SourceName name_of(const QueueName&) const { return {"", job_.backup.instant}; }
    // The kind of source and the time span that the request asks of a queue.
    virtual QueueResult asked() const;
    // Compares the source's definitions with the target as it is now.
    virtual TransferPlan plan();

    // Reports what is known before any message is read.
    virtual QueueSurvey survey(const TransferPlan& plan) = 0;
    // Replaces survey() for a queue whose messages are routed to other queues.
    virtual void survey_for_routing(const QueueName& /*queue*/, const MessageChoice&) {}
    // Journals what a later attempt must know, and reports what an earlier one has journaled.
    virtual void begin_attempt(const TransferPlan&) {}
    // Called with the final plan. A source that can read its queues in any order sets their effort.
    virtual void arrange(TransferPlan&, const QueueSurvey&) {}

    // Called at the end for each delivered queue that it has not vouched for yet.
    virtual void vouch(const QueueName& queue) = 0;
    // What another attempt could not restore either, beyond the losses in the context's `gaps`.
    virtual Failures losses() const { return {}; }

    // Whether messages in a target queue are normal, so that they need no warning.
    virtual bool expects_backlog() const { return false; }
    // Whether a gap in a queue's result fails the job. Otherwise the caller explains it.
    virtual bool fails_on_gaps() const { return true; }

protected:
    explicit RestoreSource(SourceContext job) : job_(std::move(job)) {}

    SourceContext job_;
};

// The source that the request names.
std::unique_ptr<RestoreSource> open_restore_source(const ChosenBackups& backups,
                                                   const SourceContext& job);

// Its kinds, each in a file of its name.
std::unique_ptr<RestoreSource> restore_from_backup(const SourceContext& job);
std::unique_ptr<RestoreSource> restore_from_period(const SourceContext& job, const Period& period);
std::unique_ptr<RestoreSource> restore_from_undo(const SourceContext& job,
                                                 const RequestedUndo& undo);

}  // namespace hot_backup
