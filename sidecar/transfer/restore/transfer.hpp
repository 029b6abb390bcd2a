// Transfer: the plan of a queue restore, and the steps that restore_job.hpp runs.
//
// What goes wrong with one queue concerns no other: it is kept, and told at the end.
//
// The messages go into exactly these queues, past all exchanges, behind what waits there already;
// with their bodies, properties and headers, and the exchange and routing key that they were
// published with. They are new to the target, and so not redelivered.
//
// Messages that the delayed message exchange keeps until they are due go into their exchange again,
// for the time that is left. Then they come to all queues that are bound to it.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/transfer/definitions/missing_definitions.hpp"
#include "sidecar/transfer/definitions/queue_notice.hpp"
#include "sidecar/transfer/definitions/queue_settings.hpp"
#include "sidecar/transfer/messages/arrival_range.hpp"
#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/messages/missing_messages.hpp"
#include "sidecar/transfer/restore/journal.hpp"
#include "sidecar/transfer/restore/stream_outcome.hpp"
#include "sidecar/transfer/source/exclusion.hpp"
#include "sidecar/transfer/source/queue_source.hpp"
#include "sidecar/transfer/source/selection.hpp"
#include "sidecar/transfer/target/hash_rings.hpp"
#include "sidecar/transfer/target/queue_audit.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class SandboxSource;
class TransferListener;

// What is to come into the target.
struct TransferRequest {
    Selection selection;
    std::set<QueueName> except = {};           // of the selection
    std::optional<std::string> as = {};        // the new name of the one queue
    std::optional<std::string> to_vhost = {};  // for what is of one vhost
    DefinitionWishes definitions = {};
    // Delayed messages, too. They come without this where a whole vhost is chosen.
    bool delayed = false;
    bool delayed_only = false;  // and nothing into any queue
    Exclusion exclusion = {};
    std::vector<QueueName> queues = {};  // by their exact names, sorted; instead of a selection
    // Instead of the backup's: an undo takes them from several backups.
    std::shared_ptr<const DefinitionSet> merged_definitions = {};
    SkippedRecords merged_skipped = {};             // what those backups could not interpret
    bool selects_messages = false;                  // by a filter or a period
    std::map<QueueName, std::string> renamed = {};  // restored as copies, like `as`
};

struct PlannedQueue {
    QueueMove move;
    QueueType type = QueueType::classic;  // in the backup
    bool to_declare = false;              // it is not in the target
    // The queue of the target may be a quorum queue all the same: it was mirrored, or this is
    // wanted.
    bool may_be_quorum = false;
    std::optional<Occupancy> there = {};  // of the target's queue, where there is one
    QueueSettings settings = {};          // of the target's queue, after the declarations
    bool limits_assumed = false;          // the target does not show all of `settings`
    // For an exchange, `move.from` is the sandbox's classic queue with the delayed messages.
    Destination destination = Destination::queue;
    bool needs_routing_keys = false;  // it dead-letters by them, and AMQP would replace them
    bool keeps_routing_keys = false;  // it gets no message whose key AMQP would replace
    bool only_missing = false;        // as TransferOptions::missing, for this queue alone
    std::shared_ptr<const SkippedMessages> skipped = {};
    std::optional<std::uint64_t> effort = {};  // as delivery_effort(); none: it is not counted
};

// What waits in an exchange of a type that delays messages.
struct DelayedMessages {
    QueueMove exchange;  // its names
    bool to_declare = false;
    bool wanted = false;
    std::string obstacle = {};                   // why they cannot be brought; empty: they can
    std::optional<std::uint64_t> messages = {};  // none: that is known when the backup is booted
    QueueName copy = {};                         // a queue of the source that has them
};

// Something that the way to the target cannot keep.
struct TransferLimitation {
    std::string topic;  // for programs
    std::string what;
};

// A queue that would drop its oldest messages.
struct Eviction {
    QueueName queue;
    std::uint64_t live = 0;      // its messages now; 0: only restored messages are at risk
    std::uint64_t incoming = 0;  // 0: an operator policy is the cause
    std::string reason = {};     // follows the queue's name
    bool rejects = false;        // the new messages instead
};

struct TransferPlan {
    std::vector<PlannedQueue> queues;
    std::vector<DelayedMessages> delayed;
    std::vector<std::string> whole_vhosts;  // chosen as such
    std::vector<LeftOutQueue> left_out;
    std::map<QueueName, Error> impossible;  // why chosen queues are not among `queues`
    std::vector<Error> losses;              // what will be wrong although the queues are restored
    DefinitionDifference difference;
    // After declare_missing(): a warning for each refusal that is no failure, because the binding
    // may exist, or the exchange is not durable.
    std::vector<std::string> refusal_warnings;
    std::vector<QueueNotice> changes;    // by the target's version: of queues to be declared
    std::vector<QueueNotice> lifetimes;  // set by the job, which knows the empty queues
    std::vector<PlannedRing> rings;
    std::vector<StateNotice> state_left_behind;
    // Whose retained MQTT messages are of interest: their names in the backup and in the target.
    std::map<std::string, std::string> mqtt_vhosts;
    std::vector<TransferLimitation> limitations;
    std::vector<Eviction> policy_evictions;
    std::vector<StateNotice> starting_links;
    std::vector<QueueName> excluded;
    // The whole vhosts by their names in the target, and the backup's definitions for them.
    std::set<std::string> scope;
    std::shared_ptr<const DefinitionSet> definitions;
    Exclusion unmatched;  // the entries of the request's exclusion that have no effect
};

// Changes nothing. Error usage: the selection matches nothing, or not what the request says of it;
// a queue of the target has another type.
TransferPlan plan_transfer(Snapshot& backup, const std::string& rabbitmq_version,
                           TransferTarget& target, const TransferRequest& request);

// Why each definition or queue is missing afterwards, or a part of it.
using Failures = std::vector<Error>;

// Shovels and federation consume once they are declared, so they follow the messages.
enum class DeclarationStage { topology, links };

// The journal, where there is one, first forgets what went into earlier queues of the names that
// are declared: a restore that is cut off right after would find the new ones. What the target
// refuses is `refused` in the plan afterwards, and its queues are not in it any more.
Failures declare_missing(TransferPlan& plan, TransferTarget& target, Journal* journal,
                         DeclarationStage stage, TransferListener& listener);

// Finds out what waits in the source's exchanges, as far as it is wanted, and makes it readable.
void copy_delayed_messages(TransferPlan& plan, SandboxSource& sandbox);

struct TransferSources {
    // Selects the source of a queue, by its name in the backup.
    std::function<QueueSource&(const QueueName&)> of;
    // The backup with the stored offsets and sequences of a stream.
    std::function<BackupQueues&(const QueueName&)> files_of;
    std::string rabbitmq_version;
    std::function<void()> keep_alive;  // called often
};

struct QueueOutcome;

struct TransferOptions {
    std::uint64_t rate_limit = 0;  // bytes of messages a second; 0: none
    MessageChoice messages = {};
    // Only messages that the target's queue lacks. The journal then has to be a new one.
    bool missing = false;
    bool allow_eviction = false;
    // Called before a queue gets its first message, and once it is known to have all of them.
    std::function<void(const QueueName&)> sending = [](const QueueName&) {};
    std::function<void(const QueueOutcome&)> completed = [](const QueueOutcome&) {};
    bool keep_deadlines = false;
    // Asked about a queue of the backup.
    std::function<bool(const QueueName&)> had_consumers = [](const QueueName&) { return false; };
};

// What happened to one queue, in this run and in earlier ones of the same journal.
struct QueueOutcome {
    QueueMove move;
    QueueType type = QueueType::classic;  // as in PlannedQueue
    Destination destination = Destination::queue;
    std::uint64_t messages = 0;  // that the backup has, or that were chosen: all are delivered
    std::uint64_t earlier = 0;   // of them: delivered by earlier runs
    // Positions [doubtful_begin, doubtful_end) may be in the queue twice: they were under way when
    // an earlier run was cut off and the target has forgotten. Empty otherwise.
    std::uint64_t doubtful_begin = 0;
    std::uint64_t doubtful_end = 0;
    bool chosen = false;             // positions are those among the chosen messages
    std::uint64_t dead_letters = 0;  // of this run: they had left the queue for another one
    std::uint64_t converted = 0;     // of this run: the target got their AMQP 0-9-1 form only
    std::uint64_t renamed = 0;       // of this run: a header or the user_id got another name
    // With TransferOptions::missing: those that were left out, and are not among `messages`.
    std::optional<PresentCounts> present = {};
    AuditResult audit = {};                    // of this run
    std::optional<StreamOutcome> stream = {};  // none if an earlier run has finished it
    FilterCaveats caveats = {};
    std::vector<std::string> warnings = {};
    std::uint64_t expired = 0;   // not delivered, and not among `messages`
    ArrivalRange arrivals = {};  // of the delivered ones
    std::string identity = {};   // as in QueueDelivery
};

class TransferListener {
public:
    virtual ~TransferListener() = default;

    // Called only if the definitions take several requests.
    virtual void declaring(const WorkDone&) {}
    // The totals of this run so far, over all queues.
    virtual void progress(const PlannedQueue&, std::uint64_t /*messages*/,
                          std::uint64_t /*bytes*/) {}
    // How much of the queue has been read, including messages that are not delivered.
    virtual void advanced(const PlannedQueue&, const WorkDone&) {}
    // The target blocks its publishers ("memory", "disk"). Empty: the alarms have cleared.
    virtual void blocked(const std::vector<std::string>& /*alarms*/) {}
};

// For a restore that is ending with `cause`: the step may use the target for two more seconds,
// despite an interrupt. Its errors are ignored.
void with_grace_period(TransferTarget& target, const Error& cause,
                       const std::function<void()>& last_step);

// Proportional to the time that the queue's delivery takes, but equal for all small queues.
std::uint64_t delivery_effort(const QueueCounts& counts);
// Small queues come first, so that most applications can work early, and uncounted ones last. With
// deadlines, fill_rank() takes precedence. Otherwise the order is the plan's.
std::vector<PlannedQueue> delivery_order(const TransferPlan& plan, bool keep_deadlines);

// Queues are sent and finished in that order, but several may await their confirms at once.
// After an Error, also an interrupt, and with failures, it can be called again with
// the same journal and a source booted anew from the same backup, and goes on. A queue that was
// declared for this and has got nothing is removed again.
Failures transfer_messages(const TransferPlan& plan, const TransferSources& sources,
                           TransferTarget& target, Journal& journal, const TransferOptions& options,
                           TransferListener& listener,
                           const std::function<void(const QueueOutcome&)>& finished);

// Error failed: names the first of them. `complete` counts the queues that are proven complete.
void throw_if_incomplete(const Failures& failures, std::size_t complete = 0);

}  // namespace hot_backup
