// Successor node: what a recovery asks of the running broker and changes in it, apart from the
// restore job and the plugin's settings.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/recover/seeded_state.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"
#include "sidecar/transfer/source/exclusion.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// For the broker's log and RabbitMQ's events.
inline constexpr const char* recovery_actor = "rabbitmq-hot-backup recover";

struct SeededBroker {
    Seeds seeds;
    SeedChanges changes;
    bool has_had_users = false;  // those of the backup
};

// Every function throws the errors of NodeInquiry.
class SuccessorNode : public NodeInquiry {
public:
    using NodeInquiry::NodeInquiry;

    bool has_queues();
    // `target` is a session with this broker, and `metadata` is that of `backup`.
    SeededBroker compare_seeds(const BackupSet& backup, Snapshot metadata, TransferTarget& target,
                               const Exclusion& exclusion, bool converts_queues);
    void change_seeds(const SeededBroker& seeded, TransferTarget& target);

    // Returns the name in the node's configuration if that would replace it at a restart.
    std::optional<std::string> take_cluster_name(const std::string& name);

    // The ID of the backup that its data directory was restored from. Empty if there is none.
    std::string restored_backup();
    void supersede(const std::set<std::string>& identities);
    // Brings the backups of that timeline under this node's retention.
    void succeed_timeline(const std::string& timeline);
    // Only ends the warning about other timelines.
    void acknowledge_timelines();

private:
    std::optional<std::string> configured(const char* key);
    bool has_password(const Definition& user, const std::string& password);
    void change(const char* module, const char* function, std::vector<erlang::Term> values);
};

}  // namespace hot_backup
