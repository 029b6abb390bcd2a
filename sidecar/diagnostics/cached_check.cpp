#include "sidecar/diagnostics/cached_check.hpp"

#include "sidecar/broker/node_access.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/problem_codes.hpp"
#include "sidecar/diagnostics/protection_rules.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/responsiveness.hpp"

namespace hot_backup {
namespace {

CheckResult load_cached_repository(const ListedRepository& listed, ProtectionRules& rules) {
    const auto location = absolute_directory(listed.location);
    rules.location = location;
    rules.is_configured = true;
    if (listed.facts) {
        rules.backups = {decode_backup_facts(*listed.facts).value_or(BackupFacts()),
                         rules.plugin_facts().value_or(NodeFacts()).state.value_or(NodeState())};
    } else if (const auto& error = listed.error; error.at("code") != "not_found") {
        return {CheckResult::failed, error.at("message"), error.at("hint")};
    } else {
        throw_if_repository_replaced(rules.access, location, {});
        rules.backups.emplace();
    }
    rules.is_remote = is_remote_storage(location);
    return {};
}

Timestamp time_in_record(const Json& record) {
    return Timestamp(std::chrono::milliseconds(record.at("time").get<std::int64_t>()));
}

BackupSketch last_recorded_copy(const Json& copy) {
    return copy.is_object() ? BackupSketch{copy.at("id"), time_in_record(copy)} : BackupSketch();
}

// `point`: rabbit_hot_backup_last_copy:point(), or anything else for none.
RecordedCopies copies_up_to(const Json& point) {
    if (!point.is_object()) {
        return {};
    }
    return {{point.at("id"), time_in_record(point), point.at("omits_transient")},
            point.value("since", "")};
}

RecoveryPoint recorded_point(const Json& copy) {
    return copy.is_object() ? copies_up_to(copy.at("point")).point : RecoveryPoint();
}

// A listing has the last word on the backups before its newest one, which may have been deleted.
bool is_news_to(const BackupFacts& listing, const RecordedCopies& recorded) {
    return recorded.point && recorded.point.id >= listing.last_good.id;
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
        earlier.recovery_point = recorded_point(copy);
        earlier.is_listed = false;
        if (const auto listed = decode_backup_facts(copy.value("earlier_facts", ""))) {
            earlier.parts = listed->parts;
            earlier.part_points = listed->part_points;
        }
        return earlier;
    }
    JudgedRepository copies{*facts, {}};
    for (const auto& peer : copy.at("peers").items()) {
        if (const auto recorded = copies_up_to(peer.value()); is_news_to(copies, recorded)) {
            copies.of_peers[peer.key()] = recorded;
        }
    }
    add_appended_copies(copy, copies);
    // Only the recorded copy has been verified. Another node may have begun a newer one.
    if (const auto recorded = last_recorded_copy(copy); copies.last_good.id > recorded.id) {
        copies.last_good = recorded;
    }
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

JudgedRepository facts_of_manual_copy(const BackupFacts& source) {
    const auto& copy = source.manual_copy;
    JudgedRepository facts;
    if (!is_directory_gone(copy.destination)) {
        facts.last_good = {copy.backup, copy.time};
        facts.recovery_point = source.manual_copy_point;
        facts.failure = copy.passed ? "" : "packs are missing";
    }
    return facts;
}

}  // namespace

void add_appended_copies(const Json& copy, JudgedRepository& copies) {
    if (!copy.is_object() || !copy.at("is_appended") || !copies.last_good) {
        return;
    }
    if (const auto recorded = copies_up_to(copy.at("point")); is_news_to(copies, recorded)) {
        copies.appended = recorded;
        copies.recovery_point = newer_of(copies.recovery_point, recorded.point);
    }
    if (const auto newest = last_recorded_copy(copy); newest.id >= copies.last_good.id) {
        // What the listing has found of an older copy is not true of this one. If it has flaws of
        // its own, the repository's verdict names them, and the recovery point stays behind.
        if (copies.last_good.id != newest.id) {
            copies.last_good.checked = false;
            copies.last_good.flaws.clear();
        }
        copies.last_good.id = newest.id;
        copies.last_good.plausible_from += newest.instant - copies.last_good.instant;
        copies.last_good.instant = newest.instant;
    }
}

OrderedJson check_from_cache(const Json& request) {
    if (request.contains("members")) {
        return protection_json(ClusterVerdict(request.at("members")).report());
    }
    ProtectionVerdict verdict;
    ProtectionRules rules;
    rules.access = node_access({}, request.at("node"));
    const auto& evidence = rules.evidence.emplace(rules.node.emplace(rules.access).evidence());
    rules.is_cached = true;
    rules.knows_appends = true;
    const auto report = rules.with_acceptance(std::bind_front(&ProtectionVerdict::add, &verdict));
    const auto run = [&](const char* item, const auto& rule) {
        run_check_item(item, rule, report);
    };
    auto last_copy = recorded_point(evidence.copy);
    const auto read_copies = [&](const Path& destination, bool is_manual) {
        if (is_manual) {
            require_responsive(destination);
        } else {
            rules.is_destination_responsive = is_responsive(destination);
        }
        const auto known =
            rules.is_destination_responsive ? evidence.copy : without_facts(evidence.copy);
        auto copies = is_manual ? facts_of_manual_copy(*rules.backups)
                                : cached_copies(known, destination, request.at("node"));
        if (copies) {
            copies->node = rules.plugin_facts().value_or(NodeFacts()).state.value_or(NodeState());
            last_copy = copies->recovery_point;
        }
        return copies;
    };
    run("plugin", [&] { return rules.plugin(); });
    run("settings", [&] { return rules.settings(); });
    run("applied", [&] { return rules.applied(); });
    run("repository", [&] { return load_cached_repository(evidence.repository, rules); });
    run("copies", [&] { return rules.copies(read_copies); });
    run("hooks", [&] { return rules.hooks(); });
    run("space", [&] { return rules.space(evidence.repository.space); });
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
