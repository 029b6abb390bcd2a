// Restore request: describes a queue restore, and identifies the journal that resumes it.
#pragma once

#include "sidecar/transfer/restore/journal_directory.hpp"
#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/transfer/restore/transfer.hpp"
#include "sidecar/transfer/source/routed_source.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// How to treat a target queue that contains messages, other than those of an earlier attempt.
enum class NonEmptyPolicy {
    only_new,      // append the messages that it neither has nor has had: see KnownMessages
    refuse,        // fail before anything is changed; an empty queue is treated as by `only_new`
    only_missing,  // append the messages that the queue lacks now
    append,        // may create duplicates
};

// The period as the user typed it, because "2 hours ago" is a different time in each attempt.
struct RequestedPeriod {
    std::string text;
    std::string source;
    Timestamp since = {};  // in this attempt
};

// The messages that an undo restores, instead of those of a backup.
struct RequestedUndo {
    struct Part {
        UndoneEvent event;
        std::uint64_t messages = 0;
        bool is_exact = false;
    };
    struct Queue {
        std::vector<Part> parts = {};   // the oldest first
        RemovedMessages messages = {};  // of all parts
        // What other restores have delivered since its events. None: an unknown number.
        std::optional<std::uint64_t> restored_before = 0;
        bool only_missing = false;
        bool follows_restore = false;  // all of those have finished, and came after its last event
        bool resumes = false;          // the journal's entry is of the same parts
        // Set if nothing defines it as durable. It must exist in the target.
        std::optional<QueueType> undefined_type = {};
        std::shared_ptr<LoggedBackup> stream_backup = {};  // has a stream's stored offsets

        // Changes with the queue's parts, and so with the positions of its messages.
        std::string delivery_key() const;
    };

    std::string id;  // names its journal: the one event's ID, or a digest of the command
    std::shared_ptr<BackupChain> chain = {};
    std::optional<Timestamp> since = {};
    std::optional<Timestamp> until = {};
    std::vector<std::string> backups = {};  // those that it reads
    std::map<QueueName, Queue> queues = {};
    // The deleted vhosts that get the delayed and retained messages of the job's backup.
    std::set<std::string> stateful_vhosts = {};
    // A queue that would evict live messages is left out, and does not end the job.
    bool skips_full_queues = false;
};

struct RestoreRequest {
    // Unless it has `whole_vhosts`, its `definitions.everything` implies users, permissions and
    // parameters,
    // and all vhosts if none is selected.
    TransferRequest scope;
    MessageChoice messages = {};
    std::optional<RequestedPeriod> period = {};  // none: a single backup
    NonEmptyPolicy non_empty = NonEmptyPolicy::only_new;
    bool dry_run = false;
    bool definitions_only = false;
    bool boot = false;             // use a sandbox even where the queue readers would work
    std::uint64_t rate_limit = 0;  // message bytes per second; 0: unlimited
    Path scratch = {};             // the parent of sandboxes and journals
    std::optional<std::string> journal = {};  // overrides the journal's path
    bool allow_eviction = false;              // restore even if live messages would be dropped
    // How the backup was chosen, as typed, if that may select another one later: "latest" or
    // "--at 2 hours ago". Such a request resumes from the backup that it began with.
    std::string selector = {};
    std::optional<Rerouting> rerouting = {};
    bool allow_minority = false;  // read a replicated queue without a majority of its members
    std::optional<RequestedUndo> undo = {};
    std::optional<bool> keep_deadlines = {};  // none: as keeps_deadlines() decides
    std::optional<Timestamp> moment = {};     // of --at
    bool starts_links = false;                // even those that leave the restored vhosts
    bool restore_access = false;              // `everything` revives deleted users and permissions
    bool default_exchange = false;            // over AMQP, routing keys may be replaced
    bool is_read_only = false;                // it writes nothing to the repositories

    // A copy that is meant for inspection revives expired messages.
    bool keeps_deadlines() const {
        return keep_deadlines.value_or(!scope.as || scope.definitions.keep_dead_lettering);
    }
    bool pins_backups() const { return !dry_run && !is_read_only; }
    bool avoids_duplicates() const {
        return non_empty == NonEmptyPolicy::only_new || non_empty == NonEmptyPolicy::refuse;
    }

    // `scope` with everything that it implies.
    TransferRequest full_scope() const;
};

struct JournalLocation {
    // Equal for all attempts at a restore, through any node of the target cluster.
    std::string name;
    std::string path;
    RestoreIdentity identity;
};

// `backup` is ignored for a period, whose journal must be found before a backup is chosen.
JournalLocation locate_journal(const RestoreRequest& request, const Repository& repository,
                               const BackupSet& backup, const std::string& cluster);

// Discards the entries of an undo's queues that cannot resume. Call it before record_context().
void forget_outdated_deliveries(Journal& journal, const RestoreRequest& request);
// Records the selector and the pins.
void record_context(Journal& journal, const RestoreRequest& request,
                    const std::vector<Repository>& repositories, const JournalLocation& location);

// The backup of the interrupted restore that a request with a selector resumes, if there is one.
// It warns of that, and of similar restores that are not resumed. `cluster` names the target, and
// is called only if there is a candidate. Error not_found: that backup was deleted.
std::optional<std::string> find_interrupted_backup(const RestoreRequest& request,
                                                   const Repository& repository,
                                                   const std::function<std::string()>& cluster,
                                                   const WarningSink& warn);

// Names the unfinished restores into the plan's queues that the request does not resume.
void warn_of_other_restores(const RestoreRequest& request, const JournalLocation& own,
                            const TransferPlan& plan, const WarningSink& warn);

// The period of the interrupted restore that the request resumes, if there is one. Error usage:
// that restore was abandoned, and the same text now means another period.
std::optional<Period> find_interrupted_period(const RestoreRequest& request,
                                              const Repository& repository,
                                              const std::string& cluster, const WarningSink& warn);

}  // namespace hot_backup
