#include "sidecar/diagnostics/cached_check.hpp"

#include "sidecar/broker/node_access.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/protection_rules.hpp"
#include "sidecar/repository/format/names.hpp"

namespace hot_backup {
namespace {

CheckResult load_cached_repository(const Json& cache, ProtectionRules& rules) {
    const auto location = absolute_directory(cache.at("repository").get<std::string>());
    rules.location = location;
    rules.is_configured = true;
    if (cache.contains("facts")) {
        rules.backups = {decode_backup_facts(cache.at("facts")),
                         rules.plugin_facts().value_or(NodeFacts()).state.value_or(NodeState())};
    } else if (const auto& error = cache.at("error"); error.at("code") != "not_found") {
        return {CheckResult::failed, error.at("message"), error.at("hint")};
    } else {
        throw_if_repository_replaced(rules.access, location, {});
        rules.backups.emplace();
    }
    rules.is_remote = is_remote_storage(location);
    return {};
}

std::optional<JudgedRepository> cached_copies(const Json& copy) {
    if (copy == "unknown") {
        return std::nullopt;
    }
    JudgedRepository facts;
    if (copy.is_object()) {
        facts.last_good = {
            copy.at("id"),
            Timestamp(std::chrono::milliseconds(copy.at("time").get<std::int64_t>()))};
    }
    return facts;
}

OrderedJson newest_backup_json(const std::optional<JudgedRepository>& facts) {
    if (!facts || !facts->last_good) {
        return nullptr;
    }
    return {{"id", facts->last_good.id}, {"time", to_text(facts->last_good.instant)}};
}

OrderedJson last_drill_json(const DrillFact& drill) {
    if (drill.backup.empty()) {
        return nullptr;
    }
    return {{"id", drill.backup},
            {"time", to_text(drill.time)},
            {"outcome", drill.passed ? "passed" : "failed"}};
}

}  // namespace

OrderedJson check_from_cache(const Json& cache) {
    ProtectionVerdict verdict;
    const CheckListener report = std::bind_front(&ProtectionVerdict::add, &verdict);
    const auto run = [&](const char* item, const auto& rule) {
        run_check_item(item, rule, report);
    };
    auto copies = cached_copies(cache.at("copy"));
    ProtectionRules rules;
    rules.access = node_access({}, cache.at("node"));
    rules.node.emplace(rules.access);
    run("plugin", [&] { return rules.plugin(); });
    run("settings", [&] { return rules.settings(); });
    run("applied", [&] { return rules.applied(); });
    run("repository", [&] { return load_cached_repository(cache, rules); });
    run("copies", [&] { return rules.copies([&](const Path&) { return copies; }); });
    run("hooks", [&] { return rules.hooks(); });
    run("space", [&] {
        return rules.space({.available = cache.value("free_bytes", std::uint64_t{0}),
                            .total = cache.value("total_bytes", std::uint64_t{0})});
    });
    rules.report_remaining(report);

    auto problems = OrderedJson::array();
    for (const auto& problem : verdict.problems()) {
        problems.push_back(
            {{"code", problem.code},
             {"severity", problem.status == CheckResult::failed ? "failed" : "warning"},
             {"message", problem.message},
             {"hint", problem.fix}});
    }
    return {{"verdict", verdict.name()},
            {"standby", rules.is_standby()},
            {"problems", std::move(problems)},
            {"last_backup", newest_backup_json(rules.backups)},
            {"last_drill", last_drill_json(rules.last_drill())},
            {"last_copy", newest_backup_json(copies)}};
}

}  // namespace hot_backup
