#include "sidecar/transfer/definitions/plugin_state.hpp"

#include "sidecar/transfer/definitions/links.hpp"

namespace hot_backup {
namespace {

// The exchanges that get a binding, or are declared.
std::set<QueueName> changed_exchanges(const DefinitionDifference& difference) {
    std::set<QueueName> names;
    for (const auto& missing : difference.missing) {
        const auto& kind = difference.findings[missing.finding].kind;
        if (kind == "exchange" || kind == "binding") {
            names.insert(
                {missing.key.vhost, missing.declaration.element(2)->as<erlang::Binary>()->bytes});
        }
    }
    return names;
}

void name_exchange_state(const DefinitionDifference& difference, const DefinitionSet& backup,
                         const DefinitionSet& target, std::vector<StateNotice>& notices) {
    for (const auto& name : changed_exchanges(difference)) {
        const auto type = exchange_type_in(backup, name);
        const auto title = "exchange " + name.name + " in vhost " + name.vhost;
        if (type == "x-recent-history" && !target.contains(exchange_key(name))) {
            notices.push_back({"recent_history", name.vhost, name.name, false,
                               title + " starts with an empty recent history: the messages that "
                                       "it had cached for new bindings are left behind"});
        } else if (type == "x-modulus-hash") {
            notices.push_back({"modulus_hash", name.vhost, name.name, false,
                               title + " may hash keys to different queues: with Khepri, "
                                       "RabbitMQ before 4.3 uses an order of the bindings that it "
                                       "does not store"});
        }
    }
}

void name_queue_state(const DefinitionDifference& difference, std::vector<StateNotice>& notices) {
    for (const auto& finding : difference.findings) {
        if (finding.kind != "queue" || finding.state != DefinitionFinding::State::missing) {
            continue;
        }
        const auto title = describe(QueueName{finding.vhost, finding.name});
        if (finding.name.starts_with("mqtt-will-")) {
            notices.push_back({"mqtt_will", finding.vhost, finding.name, false,
                               title +
                                   " holds a delayed MQTT will message: its delay starts again, "
                                   "and it is published unless its client reconnects first"});
        } else if (finding.name.starts_with("sharding: ")) {
            notices.push_back({"shard", finding.vhost, finding.name, false,
                               title + " is a shard: consumers of the sharded exchange reach it "
                                       "only on the node in its name, elsewhere by its own name"});
        }
    }
}

void name_parameters(const DefinitionSet& backup, const DefinitionSet& target,
                     const std::set<std::string>& vhosts, std::vector<StateNotice>& notices) {
    for (const auto& [key, parameter] : in_category(backup, Category::parameters)) {
        if (vhosts.contains(key.vhost) && !target.contains(key) && is_link(key)) {
            notices.push_back({"parameter", key.vhost, key.name, false,
                               key.name + " in vhost " + key.vhost +
                                   " is left behind: --parameters restores it"});
        }
    }
}

}  // namespace

std::vector<StateNotice> find_state_left_behind(const DefinitionDifference& difference,
                                                const DefinitionSet& backup,
                                                const DefinitionSet& target,
                                                const DefinitionWishes& wishes,
                                                const std::set<std::string>& whole_vhosts) {
    std::vector<StateNotice> notices;
    name_exchange_state(difference, backup, target, notices);
    name_queue_state(difference, notices);
    if (!wishes.parameters) {
        name_parameters(backup, target, whole_vhosts, notices);
    }
    return notices;
}

}  // namespace hot_backup
