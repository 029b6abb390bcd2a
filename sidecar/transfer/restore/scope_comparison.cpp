#include "sidecar/transfer/restore/scope_comparison.hpp"

#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/transfer/definitions/links.hpp"
#include "sidecar/transfer/definitions/shards.hpp"

namespace hot_backup {
namespace {

// The broker may order or type a binding's arguments differently.
DefinitionKey comparable_key(DefinitionKey key, const Json& text) {
    if (key.category == Category::bindings) {
        key.qualifier = to_line(text);
    }
    return key;
}

std::string vhost_difference(const Definition& ours, const Definition& theirs) {
    if (assumed_queue_type(ours) != assumed_queue_type(theirs)) {
        return "its default queue type is " + assumed_queue_type(theirs) + ", in the backup " +
               assumed_queue_type(ours);
    }
    return are_equivalent(Category::vhosts, ours, theirs) ? ""
                                                          : "its description, tags or protection";
}

// What the plan expects the broker to have, with the text that was declared, or null if it existed.
std::map<DefinitionKey, const Json*> expected_definitions(const TransferPlan& plan) {
    const auto& findings = plan.difference.findings;
    std::set<std::tuple<std::string, std::string, std::string>> existing;
    for (const auto& finding : findings) {
        if (finding.state == DefinitionFinding::State::same) {
            existing.emplace(finding.kind, finding.vhost, finding.name);
        }
    }
    std::map<DefinitionKey, const Json*> expected;
    for (const auto& [key, ours] : *plan.definitions) {
        if (const auto named = finding_for(key, {}, "");
            !is_link(key) && existing.contains({named.kind, named.vhost, named.name})) {
            expected[key] = nullptr;
        }
    }
    for (const auto& missing : plan.difference.missing) {
        if (findings[missing.finding].state == DefinitionFinding::State::missing &&
            !is_link(missing.key)) {
            expected[missing.key] = &missing.text;
        }
    }
    return expected;
}

}  // namespace

ScopeComparison compare_scope(const TransferPlan& plan, const DefinitionSet& live) {
    using enum DefinitionFinding::State;
    const auto expected = expected_definitions(plan);
    const QueuePolicies policies(live);
    std::map<DefinitionKey, const Definition*> unmatched;
    for (const auto& [key, theirs] : live) {
        if (!is_non_durable(live, key)) {
            unmatched[comparable_key(key, theirs.text)] = &theirs;
        }
    }
    ScopeComparison result;
    for (const auto& [key, ours] : *plan.definitions) {
        const auto match = unmatched.extract(comparable_key(key, ours.text));
        const auto wanted = expected.find(key);
        if (wanted == expected.end() || is_non_durable(*plan.definitions, key) ||
            !plan.scope.contains(key.category == Category::vhosts ? key.name : key.vhost)) {
            continue;
        }
        const Definition declared{wanted->second != nullptr ? *wanted->second : ours.text, {}};
        if (match.empty()) {
            result.differences.push_back(
                finding_for(key, missing, "it was deleted or has expired during the restore"));
            if (wanted->second != nullptr && key.category != Category::bindings &&
                !ours.text.value("auto_delete", false) &&
                !(key.category == Category::queues &&
                  policies.settings_of(key.resource(), ours).expires)) {
                result.failures.emplace_back(ErrorCode::failed,
                                             describe(key) + " was deleted during the restore",
                                             "Find out who deleted it, and run the command again.");
            }
        } else if (key.category == Category::vhosts) {
            if (const auto detail = vhost_difference(declared, *match.mapped()); !detail.empty()) {
                result.differences.push_back(finding_for(key, differs, detail));
            }
        } else if (wanted->second != nullptr &&
                   !are_equivalent(key.category, declared, *match.mapped())) {
            result.differences.push_back(
                finding_for(key, differs, "it was changed during the restore"));
        }
    }
    for (const auto& [key, theirs] : unmatched) {
        if (plan.scope.contains(key.vhost) && !is_of_shard(key, *theirs)) {
            result.differences.push_back(finding_for(key, extra, ""));
        }
    }
    return result;
}

}  // namespace hot_backup
