#include "sidecar/definitions/definition_set.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/definitions/definitions.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

QueueName name_of(const Json& definition) {
    return {text_of(definition, "vhost"), text_of(definition, "name")};
}

// Kind and title of what is in `others`. No kind: it is the cluster's own.
std::pair<std::string, std::string> title_of(std::string_view section, const Json& text) {
    if (section == "users") {
        return {"user", text_of(text, "name")};
    }
    if (section == "permissions") {
        return {"permission", "of " + text_of(text, "user")};
    }
    if (section == "topic_permissions") {
        return {"topic permission",
                "of " + text_of(text, "user") + " for exchange " + text_of(text, "exchange")};
    }
    if (section == "parameters") {
        return {"parameter", text_of(text, "component") + " " + text_of(text, "name")};
    }
    // When a cluster backs itself up, and what it deletes then, is its own, too.
    if (const auto name = text_of(text, "name");
        name.starts_with("cluster_") || name == "hot_backup") {
        return {};
    }
    return {"global parameter", text_of(text, "name")};
}

void add(DefinitionSet& set, std::string_view section, Definition definition) {
    const auto name = name_of(definition.text);
    if (section == "vhosts") {
        set.vhosts.emplace(name.name, std::move(definition));
    } else if (section == "queues") {
        set.queues.emplace(name, std::move(definition));
    } else if (section == "exchanges") {
        set.exchanges.emplace(name, std::move(definition));
    } else if (section == "policies") {
        set.policies.emplace(name, std::move(definition));
    } else if (section == "bindings") {
        set.bindings.push_back(std::move(definition));
    } else if (text_of(definition.text, "component") == "vhost-limits") {
        set.limits.emplace(name.vhost, std::move(definition));
    } else if (const auto [kind, title] = title_of(section, definition.text); !kind.empty()) {
        set.others[kind].emplace(QueueName{name.vhost, title}, std::move(definition));
    }
}

// RabbitMQ's PCRE accepts some expressions that PCRE2 rejects.
Pattern policy_pattern(const Json& policy) {
    try {
        return {text_of(policy, "pattern"), {}};
    } catch (const Error& error) {
        throw UnknownShape(std::string("its pattern is not supported: ") + error.what());
    }
}

bool is_of_vhost(std::string_view section) {
    return section != "users" && section != "global_parameters";
}

}  // namespace

PolicyDefinition::PolicyDefinition(Definition definition)
    : Definition(std::move(definition)),
      priority(text.value("priority", std::int64_t{0})),
      apply_to_(text_of(text, "apply-to")),
      pattern_(policy_pattern(text)) {
    const auto defined = part_of(text, "definition");
    concerns_exchanges_ =
        std::any_of(defined.items().begin(), defined.items().end(), [](const auto& item) {
            return item.key() == "alternate-exchange" || item.key().starts_with("federation");
        });
}

bool PolicyDefinition::applies_to_queue(const std::string& name, const std::string& type) const {
    const bool kind = apply_to_ == "all" || apply_to_ == "queues" ||
                      apply_to_ == type + "_queues" || apply_to_ == type + "s";
    return kind && matches(name);
}

bool PolicyDefinition::applies_to_exchange(const std::string& name) const {
    return concerns_exchanges_ && (apply_to_ == "all" || apply_to_ == "exchanges") && matches(name);
}

// One that takes too many steps matches nothing, as in RabbitMQ.
bool PolicyDefinition::matches(const std::string& name) const {
    try {
        return pattern_.matches(name);
    } catch (const Error&) {
        return false;
    }
}

QueueDefinition::QueueDefinition(Definition definition)
    : Definition(std::move(definition)), type(text_of(text, "type")) {}

Json QueueDefinition::policy() const {
    return policies.empty() ? Json::object() : part_of(policies.front()->text, "definition");
}

bool QueueDefinition::is_mirrored() const {
    return type == "classic" && policy().contains("ha-mode");
}

DefinitionSet read_definitions(Snapshot& snapshot, const std::string& rabbitmq_version,
                               const DefinitionScope& scope) {
    DefinitionSet set;
    const std::set<std::string, std::less<>> others{"users", "permissions", "topic_permissions",
                                                    "global_parameters"};
    for_each_definition(
        snapshot, {rabbitmq_version},
        [&](std::string_view section, std::string_view text, const erlang::Term& record) {
            if (!scope.others && others.contains(section)) {
                return;
            }
            Definition definition{Json::parse(text), {}};
            const auto* vhost = section == "vhosts" ? "name" : "vhost";
            if (is_of_vhost(section) && !scope.vhosts.contains(text_of(definition.text, vhost))) {
                return;
            }
            // No broker takes an exchange with a name of its own from outside.
            if (section == "exchanges" && text_of(definition.text, "name").starts_with("amq.")) {
                return;
            }
            definition.declaration = declaration_of(section, record);
            if (is_of_vhost(section) && scope.to_vhost) {
                definition.text[vhost] = *scope.to_vhost;
                move_declaration(definition.declaration, *scope.to_vhost);
            }
            add(set, section, std::move(definition));
        });
    return set;
}

void match_policies(DefinitionSet& set) {
    std::map<std::string, std::vector<const PolicyDefinition*>> by_vhost;
    for (const auto& [name, policy] : set.policies) {
        by_vhost[name.vhost].push_back(&policy);
    }
    for (auto& [vhost, policies] : by_vhost) {
        std::ranges::stable_sort(policies, std::ranges::greater(), &PolicyDefinition::priority);
    }
    for (auto& [name, queue] : set.queues) {
        queue.policies.clear();
        std::ranges::copy_if(by_vhost[name.vhost], std::back_inserter(queue.policies),
                             [&](const PolicyDefinition* policy) {
                                 return policy->applies_to_queue(name.name, queue.type);
                             });
    }
}

}  // namespace hot_backup
