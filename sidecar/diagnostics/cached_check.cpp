#include "sidecar/diagnostics/cached_check.hpp"

#include "sidecar/broker/node_access.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/problem_codes.hpp"
#include "sidecar/diagnostics/protection_rules.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/responsiveness.hpp"

namespace hot_backup {
namespace {

CheckResult load_cached_repository(const Json& cache, ProtectionRules& rules) {
    const auto location = absolute_directory(cache.at("repository").get<std::string>());
    rules.location = location;
    rules.is_configured = true;
    if (cache.contains("facts")) {
        rules.backups = {decode_backup_facts(cache.at("facts")).value_or(BackupFacts()),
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

BackupSketch last_recorded_copy(const Json& copy) {
    return copy.is_object() ? BackupSketch{copy.at("id"), Timestamp(std::chrono::milliseconds(
                                                              copy.at("time").get<std::int64_t>()))}
                            : BackupSketch();
}

bool is_directory_gone(const Path& repository) {
    std::error_code error;
    return repository.is_absolute() &&
           std::filesystem::status(repository / "repository.json", error).type() ==
               std::filesystem::file_type::not_found;
}

// The plugin lists the destination after each copy.
std::optional<JudgedRepository> cached_copies(const Json& copy, const Path& destination,
                                              const Json& node) {
    if (!copy.is_object()) {
        return copy == "none" ? std::optional(JudgedRepository()) : std::nullopt;
    }
    auto facts = decode_backup_facts(copy.value("facts", ""));
    const bool is_corrupt = facts && facts->damage.status == CheckResult::failed;
    if (!is_corrupt && copy.value("node", Json()) == node && is_directory_gone(destination)) {
        return JudgedRepository();
    }
    if (!facts) {
        JudgedRepository earlier;
        earlier.last_good = last_recorded_copy(copy);
        earlier.is_listed = false;
        if (const auto listed = decode_backup_facts(copy.value("earlier_facts", ""))) {
            earlier.parts = listed->parts;
        }
        return earlier;
    }
    // Only the recorded copy has been verified. Another node may have begun a newer one.
    if (const auto recorded = last_recorded_copy(copy); facts->last_good.id > recorded.id) {
        facts->last_good = recorded;
    }
    JudgedRepository copies{*facts, {}};
    add_appended_copies(copy, copies);
    return copies;
}

// What was known before the destination stopped responding is no evidence any more.
Json without_facts(Json copy) {
    if (copy.is_object()) {
        copy["facts"] = "";
        copy.erase("node");
    }
    return copy;
}

JudgedRepository facts_of_manual_copy(const Evidence& copy) {
    JudgedRepository facts;
    if (!is_directory_gone(copy.destination)) {
        facts.last_good = {copy.backup, copy.time};
        facts.failure = copy.passed ? "" : "packs are missing";
    }
    return facts;
}

}  // namespace

void add_appended_copies(const Json& copy, JudgedRepository& copies) {
    if (!copy.is_object() || !copy.contains("since") || !copies.last_good) {
        return;
    }
    const auto newest = last_recorded_copy(copy);
    copies.appended = {newest,
                       Timestamp(std::chrono::milliseconds(copy.at("since").get<std::int64_t>()))};
    if (newest.instant > copies.last_good.instant) {
        copies.last_good.checked = copies.last_good.checked && copies.last_good.id == newest.id;
        copies.last_good.id = newest.id;
        copies.last_good.instant = newest.instant;
    }
}

OrderedJson check_from_cache(const Json& cache) {
    if (cache.contains("members")) {
        return protection_json(ClusterVerdict(cache.at("members")).report());
    }
    ProtectionVerdict verdict;
    ProtectionRules rules;
    rules.is_cached = true;
    rules.knows_appends = true;
    const auto report = rules.with_acceptance(std::bind_front(&ProtectionVerdict::add, &verdict));
    const auto run = [&](const char* item, const auto& rule) {
        run_check_item(item, rule, report);
    };
    auto last_copy = last_recorded_copy(cache.at("copy"));
    const auto read_copies = [&](const Path& destination, bool is_manual) {
        if (is_manual) {
            require_responsive(destination);
        } else {
            rules.is_destination_responsive = is_responsive(destination);
        }
        const auto known =
            rules.is_destination_responsive ? cache.at("copy") : without_facts(cache.at("copy"));
        auto copies = is_manual ? facts_of_manual_copy(rules.backups->manual_copy)
                                : cached_copies(known, destination, cache.at("node"));
        if (copies) {
            copies->node = rules.plugin_facts().value_or(NodeFacts()).state.value_or(NodeState());
            last_copy = copies->last_good;
        }
        return copies;
    };
    rules.access = node_access({}, cache.at("node"));
    rules.node.emplace(rules.access);
    run("plugin", [&] { return rules.plugin(); });
    run("settings", [&] { return rules.settings(); });
    run("applied", [&] { return rules.applied(); });
    run("repository", [&] { return load_cached_repository(cache, rules); });
    run("copies", [&] { return rules.copies(read_copies); });
    run("hooks", [&] { return rules.hooks(); });
    run("space", [&] {
        return rules.space({.available = cache.value("free_bytes", std::uint64_t{0}),
                            .total = cache.value("total_bytes", std::uint64_t{0})});
    });
    rules.report_remaining(report);

    auto json = protection_json({verdict, rules.is_standby(), rules.outcome(),
                                 rules.backups ? rules.backups->last_good : BackupSketch(),
                                 rules.last_drill(), last_copy});
    if (rules.shares_verdict()) {
        json["member"] = encode_member_facts(rules.member_facts());
    }
    return json;
}

OrderedJson review_acceptance(const Json& request) {
    const auto accepted = classify_accepted_codes(request.at("accepted"));
    OrderedJson json{{"outages", accepted.outages}, {"warnings", accepted.warnings}};
    if (request.contains("members")) {
        auto resolved = accepted.outages;
        for (const auto& problem : ClusterVerdict(request.at("members")).problems()) {
            std::erase(resolved, problem.code);
        }
        json["resolved"] = resolved;
    }
    return json;
}

}  // namespace hot_backup
