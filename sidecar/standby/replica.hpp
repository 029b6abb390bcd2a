// Replica: applies backups to a standby, one round for each, and keeps its state.
//
// The state says `applying` from a round's first change to its end. If a follower finds that, or a
// node of the standby has restarted, it compares every queue by content. So no progress has to be
// recorded within a round.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/consumed_queues.hpp"
#include "sidecar/standby/definition_sync.hpp"
#include "sidecar/standby/queue_sync.hpp"
#include "sidecar/standby/source_choice.hpp"

#include <memory>

namespace hot_backup {

struct Round {
    std::string backup;
    Timestamp instant;
    DefinitionChanges definitions = {};
    std::map<QueueName, QueueChange> queues = {};  // those that changed
    bool compared = false;                         // every message was compared
};

// Whether the other queues can be synchronized after this error.
bool concerns_one_queue(const Error& error);

class Replica {
public:
    // All arguments outlive the object. Changes need the standby's lock.
    Replica(PluginTarget& target, const std::vector<Repository>& repositories, StandbyState& state,
            AlarmListener blocked);

    // Also accepts an earlier backup, or the last applied one, in which case it checks each queue's
    // length. `compare` forces a comparison by content. A queue that fails is listed in
    // StandbyState::behind. `choice`: how a new backup was chosen.
    Round apply(const std::string& backup, bool compare, const SourceChoice& choice);
    // Changes nothing. Returns the problems and notices that the backup's definitions have on this
    // standby.
    DefinitionChanges inspect(const std::string& backup);
    // Whether each queue has the length that the last round left. It inspects that round's backup.
    bool is_as_applied();

    // These are valid after apply() or inspect().
    BackupQueues& backup_queues() { return last_->queues; }
    bool had_consumers(const QueueName& queue) { return last_->consumed.contains(queue); }
    DefinitionSync& definitions() noexcept { return definitions_; }
    void describe_backup();  // records the backup in the state, without saving it
    // The queue's length after apply() or is_as_applied(); nothing if it is unknown.
    std::optional<std::uint64_t> known_length(const QueueName& name) const;

    // Describes the client activity that following would discard. Queues that only clients have
    // declared are recorded as probes in the state instead. Error failed: a node is down.
    std::string client_activity();

private:
    struct OpenBackup {
        BackupSet set;
        BackupQueues queues;
        ConsumedQueues consumed{set};
        OpenBackup(BackupSet backup, Broker& standby, NodeCaches& caches);
    };
    // The known state of one queue of the standby.
    struct Knowledge {
        std::shared_ptr<OpenBackup> equal_to;        // null: unknown
        std::optional<std::uint64_t> messages = {};  // in `equal_to`
        std::int64_t offset_shift = 0;
        std::optional<Digest> fingerprint = {};
        bool uses_shared_store = true;
        std::unique_ptr<BackupQueue> contents =
            {};  // in `equal_to`, if it changed in the last round
        std::vector<TakenMessage> held = {};
        bool is_holding = false;  // counted in StandbyState::returns
    };

    std::shared_ptr<OpenBackup> open(const std::string& backup);
    std::vector<QueueName> queue_names() const;
    std::vector<std::optional<std::uint64_t>> empty_deferred_queues(const std::string& backup);
    void note_last_readable();
    void summarize(const Round& round, const SourceChoice& choice);
    void sync_queues(const std::shared_ptr<OpenBackup>& backup, Round& round);
    QueueChange sync_queue(const std::shared_ptr<OpenBackup>& backup, const QueueName& name,
                           std::uint64_t count);
    QueueChange sync_messages(const QueueSync::Subject& subject, BackupQueue* previous,
                              BackupQueue& wanted);
    static bool is_unchanged(OpenBackup& backup, const QueueName& name, Knowledge& known);
    static std::unique_ptr<BackupQueue> previous_contents(const QueueName& name, Knowledge& known);
    static void forget_unreadable(const Error& error, Knowledge& known);
    void begin_change(const std::string& backup);

    Broker& standby_;
    const std::vector<Repository>& repositories_;
    StandbyState& state_;
    AlarmListener blocked_;
    DefinitionSync definitions_;
    NodeCaches caches_;
    bool recalled_ = false;
    bool lacks_queue_ = false;  // so the next round compares the definitions
    bool marked_ = false;       // this object has written `applying`, and not cleared it yet
    std::shared_ptr<OpenBackup> last_;
    std::map<QueueName, Knowledge> queues_;
};

}  // namespace hot_backup
