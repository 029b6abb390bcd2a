#include "sidecar/diagnostics/health.hpp"

#include "sidecar/broker/node_access.hpp"
#include "sidecar/diagnostics/check_backups.hpp"
#include "sidecar/diagnostics/check_standby.hpp"

namespace hot_backup {
namespace {

// The plugin has compared the other identities and timelines with its acknowledgements, and has
// added those of the off-site copies.
JudgedRepository repository_in_request(const Json& request) {
    JudgedRepository facts{decode_backup_facts(request.value("facts", "")).value_or(BackupFacts()),
                           parse_node_state(request.at("state").get<std::string>()).value()};
    facts.other_identities.clear();
    for (const auto& other : request.at("changes").at("identity")) {
        facts.other_identities.push_back({other.at("identity"), other.at("newest")});
    }
    facts.other_timelines.clear();
    for (const auto& other : request.at("changes").at("timeline")) {
        facts.other_timelines.push_back(other.at("timeline"));
    }
    facts.has_foreign_backup = false;  // the plugin has started a timeline for it
    return facts;
}

CheckResult health_of_backups(const Json& request, std::chrono::seconds max_age) {
    if (const auto& error = request.at("error"); error.is_object()) {
        return {CheckResult::failed,
                "the backups cannot be listed: " + error.at("message").get<std::string>()};
    }
    const auto facts = repository_in_request(request);
    if (const auto failure = find_backup_failure(facts)) {
        return {CheckResult::failed, failure->message + ". " + failure->fix};
    }
    const auto& checked = facts.last_checked;
    if (!checked) {
        return {CheckResult::failed, "there is no verified backup of this node"};
    }
    const auto age = std::chrono::floor<std::chrono::seconds>(now() - checked.instant);
    if (age > max_age || now() < checked.plausible_from) {
        return {CheckResult::failed,
                "the newest verified backup of this node is " + describe_sketch(checked)};
    }
    if (!checked.flaws.empty()) {
        return {CheckResult::warning, "backup " + checked.id + " is " + checked.flaws};
    }
    return {};
}

CheckResult health_of_node(const Json& request) {
    const std::chrono::seconds max_age(request.at("max_age").get<std::int64_t>());
    if (request.at("standby").get<bool>()) {
        Broker broker = connect_to_plugin(node_access({}, request.at("node")));
        if (const auto view = find_active_standby(broker)) {
            return check_active_standby(broker, *view, max_age);
        }
    }
    return health_of_backups(request, max_age);
}

}  // namespace

OrderedJson judge_health(const Json& request) {
    const auto result = health_of_node(request);
    ProtectionVerdict verdict;
    verdict.add("health", result);
    const std::map<std::string, std::string> statuses{
        {"protected", "ok"}, {"warning", "degraded"}, {"unprotected", "failed"}};
    return {{"status", statuses.at(verdict.name())}, {"reason", result.message}};
}

}  // namespace hot_backup
