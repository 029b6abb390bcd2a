// Replica: applies backups to a standby, one round for each, and keeps its state.
//
// The state says `applying` from a round's first change to its end. If a follower finds that, or a
// node of the standby has restarted, it compares every queue by content. So no progress has to be
// recorded within a round.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/standby/definition_sync.hpp"
#include "sidecar/standby/queue_sync.hpp"

#include <memory>

namespace hot_backup {

struct Round {
    std::string backup;
    Timestamp instant;
    DefinitionChanges definitions = {};
    std::map<QueueName, QueueChange> queues = {};  // those that changed
    bool compared = false;                         // every message was compared
};

class Replica {
public:
    // `target` has the standby's lock. All arguments outlive the object.
    Replica(PluginTarget& target, const std::vector<Repository>& repositories, StandbyState& state);

    // The backup may be the one that was applied last, which repairs drift, or an earlier one.
    // `compare`: by content, whatever is known. A queue that fails is left in StandbyState::behind.
    Round apply(const std::string& backup, bool compare);
    // As apply(), with the backup pinned. A failure to pin it becomes a notice of the round.
    Round apply_pinned(const std::string& backup, bool compare);
    // After apply(), for a promotion: restores retained MQTT messages, and declares shovels and the
    // like, which begin to move messages at once.
    void release_held_back();

private:
    struct OpenBackup {
        BackupSet set;
        BackupQueues queues;
        OpenBackup(BackupSet backup, Broker& standby, NodeCaches& caches);
    };
    // Of a queue of the standby.
    struct Knowledge {
        std::shared_ptr<OpenBackup> equal_to;  // null: unknown
        std::uint64_t count = 0;
        std::optional<Digest> fingerprint = {};
        bool uses_shared_store = true;
        std::unique_ptr<BackupQueue> contents =
            {};  // in `equal_to`, if it changed in the last round
        std::vector<TakenMessage> held = {};
    };

    std::shared_ptr<OpenBackup> open(const std::string& backup);
    void recall_applied_backup();
    void sync_queues(const std::shared_ptr<OpenBackup>& backup, Round& round);
    QueueChange sync_queue(const std::shared_ptr<OpenBackup>& backup, const QueueName& name,
                           std::uint64_t count);
    static bool is_unchanged(OpenBackup& backup, const QueueName& name, Knowledge& known);
    static std::unique_ptr<BackupQueue> previous_contents(const QueueName& name, Knowledge& known);
    static void forget_unreadable(const Error& error, Knowledge& known);
    void begin_change(const std::string& backup);

    PluginTarget& target_;
    Broker& standby_;
    const std::vector<Repository>& repositories_;
    StandbyState& state_;
    DefinitionSync definitions_;
    NodeCaches caches_;
    bool recalled_ = false;
    bool marked_ = false;  // this object has written `applying`, and not cleared it yet
    std::shared_ptr<OpenBackup> last_;
    std::map<QueueName, Knowledge> queues_;
};

}  // namespace hot_backup
