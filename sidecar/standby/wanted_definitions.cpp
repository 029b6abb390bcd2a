#include "sidecar/standby/wanted_definitions.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/standby/inert_rules.hpp"
#include "sidecar/transfer/definitions/adaptation.hpp"
#include "sidecar/transfer/definitions/version_changes.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace hot_backup {
namespace {

// With these, rabbitmq_sharding declares queues on each node.
bool is_sharding_key(const std::string& key) {
    return key == "shards-per-node" || key == "routing-key";
}

// The broker publishes its own events, log and traces to these.
bool is_fed_by_broker(const DefinitionKey& exchange) {
    return exchange.name.starts_with("amq.rabbitmq.");
}

Json policy_text(const DefinitionKey& key, const Definition& policy) {
    return key.category == Category::policies ? policy.text : part_of(policy.text, "value");
}

class Wanting {
public:
    Wanting(const BrokerMetadata& backup, const BrokerMetadata& standby, const StandbyRules& rules,
            const StandbyWishes& wishes)
        : backup_(backup), standby_(standby), rules_(rules), wishes_(wishes) {}

    WantedDefinitions run() {
        for (const auto& record : backup_.skipped) {
            result_.problems.push_back("in the backup, " + describe(record));
        }
        // In the order of the keys, bindings come after their queues and exchanges.
        for (const auto& [key, original] : backup_.definitions) {
            auto definition = original;
            if (adapt(key, definition)) {
                result_.definitions.emplace_hint(result_.definitions.end(), key,
                                                 std::move(definition));
            }
        }
        notice_version_changes();
        if (!wishes_.promoted) {
            for (const auto& [key, policy] : hold_policies_back(result_.definitions)) {
                hold_back(key);
            }
        }
        for (const auto& [what, names] : problems_) {
            result_.problems.push_back(abridged(names) + ": " + what);
        }
        for (const auto& [what, names] : notices_) {
            result_.notices.push_back(abridged(names) + ": " + what);
        }
        return std::move(result_);
    }

private:
    void problem(const DefinitionKey& key, const std::string& what) {
        problems_[what].push_back(describe(key));
    }
    void notice(const DefinitionKey& key, const std::string& what) {
        notices_[what].push_back(describe(key));
    }

    // Returns whether it is held back.
    bool hold_back(const DefinitionKey& key) {
        if (!wishes_.promoted) {
            result_.held_back.insert(key);
        }
        return !wishes_.promoted;
    }

    // These return whether the definition is wanted.
    bool adapt(const DefinitionKey& key, Definition& definition) {
        if (belongs_to_standby(key, rules_, wishes_.own)) {
            notice_own(key, definition);
            return false;
        }
        if (key.is_policy()) {
            // The primary may be a promoted standby that still has some.
            return !is_stand_in(key) && adapt_policy(key, definition);
        }
        switch (key.category) {
            case Category::vhosts:
                convert(key, definition);
                return true;
            case Category::parameters:
                return key.is_parameter("vhost-limits") || wants_parameter(key);
            case Category::queues:
                adapt_queue(key, definition);
                return true;
            case Category::exchanges:
                return wants_exchange(key, text_of(definition.text, "type"));
            case Category::bindings:
                return wants_binding(key, definition.declaration);
            default:
                return true;
        }
    }

    void notice_own(const DefinitionKey& key, const Definition& definition) {
        const auto found = standby_.definitions.find(key);
        const bool is_listed =
            key.category == Category::users || wishes_.own.global_parameters.contains(key.name);
        if (is_listed && (found == standby_.definitions.end() ||
                          found->second.declaration != definition.declaration)) {
            notice(key, key.category == Category::users
                            ? "the standby's own user of this name keeps its password and tags"
                            : "the standby keeps its own value");
        }
    }

    void convert(const DefinitionKey& key, Definition& definition) {
        if (const auto change = wishes_.quorum ? convert_to_quorum(key, definition, rules_) : "";
            !change.empty()) {
            notice(key, change);
        }
    }

    bool adapt_policy(const DefinitionKey& key, Definition& policy) {
        const auto obsolete = drop_settings(policy, [&](const std::string& name) {
            return !rules_.policy_keys.contains(name) && is_obsolete_key(name);
        });
        if (!obsolete.empty()) {
            const bool unreplicated = obsolete.contains("ha-mode") && !wishes_.quorum;
            notice(key, "without " + obsolete + ", which " + rules_.rabbitmq + " no longer has" +
                            (unreplicated ? ". Its classic queues have no replicas; a standby "
                                            "with --queue-type quorum has replicated queues"
                                          : ""));
        }
        convert(key, policy);
        const auto unknown = drop_settings(
            policy, [&](const std::string& name) { return !rules_.policy_keys.contains(name); });
        if (!unknown.empty()) {
            problem(key, "without " + unknown + ", which " + rules_.rabbitmq +
                             " does not support: enable the plugin for it on the standby");
        }
        const bool held =
            !wishes_.promoted && !drop_settings(policy, is_sharding_key).empty() && hold_back(key);
        const auto settings = part_of(policy_text(key, policy), "definition");
        if (settings.empty() && !held) {
            notice(key, "left out because no key remains; policies of lower priority may apply");
        }
        return !settings.empty();
    }

    // Shovels and federation move messages, and nobody knows what another plugin's parameter does.
    bool wants_parameter(const DefinitionKey& key) {
        if (!rules_.parameter_components.contains(key.qualifier)) {
            problem(key, "left out because the standby has no plugin for " + key.qualifier +
                             " parameters: enable it there");
            return false;
        }
        return !hold_back(key);
    }

    void adapt_queue(const DefinitionKey& key, Definition& queue) {
        const bool is_quorum = will_be_quorum(queue, wishes_.quorum);
        const auto refused = drop_settings(queue, [&](const std::string& name) {
            return rules_.refuses_argument(name, is_quorum);
        });
        if (!refused.empty()) {
            notice(key, "without " + refused + ", which " + rules_.rabbitmq + " refuses");
        }
        if (wishes_.quorum && queue_type_of(queue) == QueueType::classic) {
            convert(key, queue);
            notice(key, quorum_client_caveats);
        }
    }

    bool wants_exchange(const DefinitionKey& key, const std::string& type) {
        if (!rules_.exchange_types.contains(type)) {
            problem(key, "left out, bindings included, because the standby has no exchange type " +
                             type + ": enable its plugin there");
            return false;
        }
        if (type == "x-recent-history") {
            notice(key, "the messages cached for new bindings are not copied");
        } else if (type == "x-modulus-hash") {
            notice(key, "keys may hash to different queues than on the primary");
        } else if (type == "x-consistent-hash" && !backup_.rings.contains({key.vhost, key.name})) {
            notice(key,
                   "the backup has no hash ring for it, so keys may hash to different queues than "
                   "on the primary");
        }
        return true;
    }

    bool wants_binding(const DefinitionKey& key, const erlang::Term& binding) {
        const auto source = binding_source(binding);
        for (const auto& end : {source, binding_destination(binding)}) {
            if (end.is_predeclared() || result_.definitions.contains(end)) {
                continue;
            }
            // What has been left out is a problem already.
            if (backup_.may_have_skipped(end) && standby_.definitions.contains(end)) {
                continue;
            }
            if (!backup_.definitions.contains(end) && !backup_.may_have_skipped(end)) {
                notice(key, "left out because its exchange or queue is not in the backup");
            }
            return false;
        }
        return !is_fed_by_broker(source) || !hold_back(key);
    }

    void notice_version_changes() {
        const auto queues = match_policies(result_.definitions);
        for (const auto& change :
             find_version_changes(queues, backup_.rabbitmq_version, standby_.rabbitmq_version)) {
            for (const auto& queue : change.queues) {
                notice(queue_key(queue), change.what);
            }
        }
    }

    const BrokerMetadata& backup_;
    const BrokerMetadata& standby_;
    const StandbyRules& rules_;
    const StandbyWishes& wishes_;
    // By what is said, the definitions that it is said of.
    std::map<std::string, std::vector<std::string>> problems_;
    std::map<std::string, std::vector<std::string>> notices_;
    WantedDefinitions result_;
};

}  // namespace

bool BrokerMetadata::may_have_skipped(const DefinitionKey& key) const {
    // A record without a readable name can be any of its category.
    return contains_record(skipped, key.category, key.vhost, key.name) ||
           contains_record(skipped, key.category, {}, {});
}

void BrokerMetadata::remove(const Exclusion& exclusion) {
    const auto covers = [&](const DefinitionKey& key) {
        const auto& vhost = key.category == Category::vhosts ? key.name : key.vhost;
        return key.category == Category::queues ? exclusion.covers(key.resource())
                                                : !vhost.empty() && exclusion.covers_vhost(vhost);
    };
    std::erase_if(definitions, [&](const auto& entry) {
        return covers(entry.first.category == Category::bindings
                          ? binding_destination(entry.second.declaration)
                          : entry.first);
    });
    std::erase_if(skipped, [&](const SkippedRecord& record) {
        return covers({record.category, record.vhost, record.name});
    });
}

bool BrokerMetadata::operator==(const BrokerMetadata& other) const {
    return rabbitmq_version == other.rabbitmq_version && rings == other.rings &&
           skipped == other.skipped &&
           std::ranges::equal(definitions, other.definitions, [](const auto& a, const auto& b) {
               return a.second.declaration == b.second.declaration;
           });
}

BrokerMetadata read_broker_metadata(Snapshot& snapshot, const std::string& rabbitmq_version) {
    return {rabbitmq_version, read_all_definitions(snapshot, rabbitmq_version),
            read_hash_rings(snapshot), snapshot.skipped()};
}

bool belongs_to_standby(const DefinitionKey& key, const StandbyRules& rules,
                        const OwnDefinitions& own) {
    if (key.category == Category::users) {
        return own.users.contains(key.name) || rules.configured.contains(key);
    }
    return key.category == Category::global_parameters &&
           (own.global_parameters.contains(key.name) || key.name == "cluster_name" ||
            key.name == "cluster_tags" || key.name == "hot_backup" ||
            key.name.starts_with("hot_backup_"));
}

WantedDefinitions want_definitions(const BrokerMetadata& backup, const BrokerMetadata& standby,
                                   const StandbyRules& rules, const StandbyWishes& wishes) {
    return Wanting(backup, standby, rules, wishes).run();
}

std::string abridged(const std::vector<std::string>& names) {
    constexpr std::ptrdiff_t most = 10;
    const auto shown = std::min(most, std::ssize(names));
    const auto others = std::ssize(names) - shown;
    return joined({names.begin(), names.begin() + shown}, ", ") +
           (others > 0 ? " and " + std::to_string(others) + " more" : "");
}

}  // namespace hot_backup
