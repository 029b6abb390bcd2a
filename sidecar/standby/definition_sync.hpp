// Definition sync: makes the definitions of a standby equal to those of a backup.
#pragma once

#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/standby/definition_plan.hpp"
#include "sidecar/standby/inert_rules.hpp"
#include "sidecar/standby/standby_state.hpp"
#include "sidecar/transfer/target/plugin_target.hpp"

#include <map>

namespace hot_backup {

StandbyRules read_standby_rules(PluginTarget& target);

struct DefinitionChanges {
    std::uint64_t added = 0;
    std::uint64_t changed = 0;
    std::uint64_t removed = 0;
    std::uint64_t held_back = 0;
    std::set<QueueName> empty_queues;   // just declared, or deleted and declared again
    std::vector<std::string> problems;  // definitions that the standby refuses or lacks
    std::vector<std::string> notices;   // deliberate adaptations, such as a dropped `ha-mode`
};

class DefinitionSync {
public:
    enum class Mode {
        follow,   // does nothing if the backup's definitions are those of the last call
        check,    // compares with the standby in any case
        inspect,  // changes nothing, needs no lock, and assumes that the standby has everything
    };

    // `target` must outlive this object and hold the standby's lock.
    DefinitionSync(PluginTarget& target, OwnDefinitions own, bool quorum, Exclusion exclusion = {});

    // `before_change` is called before anything is changed. Can be repeated after any interruption.
    DefinitionChanges apply(Snapshot& backup, const std::string& rabbitmq_version, Mode mode,
                            const std::function<void()>& before_change);
    // After apply(): the backup's queues that the standby has.
    const std::map<QueueName, StandbyQueue>& queues() const noexcept { return queues_; }
    // After apply(): deletes one of queues(), and declares it again with its bindings.
    void recreate_queue(const QueueName& queue);
    // The exclusion takes effect with the next apply().
    void exclude(Exclusion exclusion) { wishes_.exclusion = std::move(exclusion); }

    enum class HeldBack { policies, links };
    // After apply(), for a promotion: declares what was held back. Returns the problems.
    std::vector<std::string> release(HeldBack kind);
    // After apply(): whether delayed message exchanges may have messages in that backup.
    bool may_have_delayed_messages(Snapshot& backup) const;

private:
    // Returns whether the standby has accepted everything.
    bool converge(const std::function<void()>& before_change, DefinitionChanges& changes);

    // Plans for a standby that has no definitions.
    DefinitionPlan plan_from_scratch(bool promoted) const;

    PluginTarget& target_;
    StandbyWishes wishes_;
    BrokerMetadata backup_;  // of the last call
    // The last call's report, without its changes. None: the comparison must be repeated.
    std::optional<DefinitionChanges> settled_;
    std::map<QueueName, StandbyQueue> queues_;
};

}  // namespace hot_backup
