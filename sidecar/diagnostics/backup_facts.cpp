#include "sidecar/diagnostics/backup_facts.hpp"

#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/repository/privacy.hpp"

#include <ranges>

template <>
struct nlohmann::adl_serializer<hot_backup::Timestamp> {
    static void to_json(json& value, hot_backup::Timestamp time) {
        value = time.time_since_epoch().count();
    }
    static void from_json(const json& value, hot_backup::Timestamp& time) {
        time = hot_backup::Timestamp(std::chrono::microseconds(value.get<std::int64_t>()));
    }
};

namespace hot_backup {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(CheckResult, status, message, fix, code, findings)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Evidence, backup, time, passed, destination)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BackupInspection, problem, is_archived)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BackupSketch, id, instant, name, plausible_from, checked, flaws)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RecoveryPoint, id, time, omits_transient)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RecordedCopies, point, since)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(DrillFact, backup, time, passed)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(OtherIdentityFact, identity, newest_backup)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PartFacts, absent, last_complete, newest)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BackupFacts, last_good, last_checked, failure, other_identities,
                                   other_timelines, has_foreign_backup, drill, logged_period,
                                   messages, is_shared, log_pattern, logged_queues, manual_copy,
                                   corrupt, oldest, usual_interval, inspection, is_counted,
                                   covered_messages, omitted_messages, parts, transient_messages,
                                   unavailable_queues, damage, recovery_point, part_points,
                                   last_cluster_instant, lacks_privacy, manual_copy_point)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(MemberFacts, backups, drill, is_logging, accepted_warnings,
                                   own_copy, copied, off_site, volume, is_exposed, overrules_peers,
                                   recovery_warning, appended, of_peers, undo_coverage, clock_steps)

namespace {

CheckResult check_coverage(const std::optional<Coverage>& coverage) {
    if (!coverage) {
        return {CheckResult::skipped, "the backup does not record which messages it omits"};
    }
    const auto notices = coverage_notices(coverage);
    if (notices.empty()) {
        return {CheckResult::ok, "no omitted transient messages or unflushed queues"};
    }
    CheckResult all;
    for (const auto& notice : notices) {
        if (notice.kind == "non_durable_messages" &&
            coverage->in_transit == coverage->non_durable) {
            all.add({CheckResult::ok, notice.message + ", but no backlog"});
            continue;
        }
        const bool is_harmless = notice.kind == "dead_letters_at_risk";
        all.add({is_harmless ? CheckResult::ok : CheckResult::warning, notice.message, notice.hint,
                 notice.is_warning ? "messages_omitted" : notice.kind});
    }
    return all;
}

void add_message_facts(const BackupSummary& summary, BackupFacts& facts) {
    facts.messages = check_coverage(summary.coverage);
    if (!summary.coverage) {
        return;
    }
    const auto& coverage = *summary.coverage;
    facts.transient_messages = coverage.transient_included;
    if (const auto covered = estimate_messages(summary)) {
        facts.is_counted = true;
        facts.covered_messages = *covered;
        facts.omitted_messages = coverage.transient_omitted + coverage.non_durable;
    }
}

// Recognizes cron: three of the last nine intervals are within 10 % of their median.
std::int64_t find_usual_interval(const std::vector<Timestamp>& points) {
    std::vector<std::int64_t> intervals;
    for (auto next = points.size(); next > 1 && intervals.size() < 9; --next) {
        intervals.push_back((points[next - 1] - points[next - 2]) / std::chrono::seconds(1));
    }
    std::ranges::sort(intervals);
    const auto median = intervals.empty() ? 0 : intervals[intervals.size() / 2];
    const auto is_close = [&](std::int64_t one) { return std::abs(one - median) <= median / 10; };
    return median >= 55 && std::ranges::count_if(intervals, is_close) >= 3 ? median : 0;
}

void add_manifest_facts(const Repository& repository, const BackupOrigin& newest,
                        BackupFacts& facts) {
    if (const auto& slice = newest.message_log) {
        facts.log_pattern = slice->pattern;
        facts.logged_queues = slice->queues;
    }
    try {
        if (newest.of_cluster) {
            const auto manifest = repository.read_cluster(newest.id);
            add_message_facts(manifest.summary, facts);
            for (const auto& queue : manifest.affected) {
                facts.unavailable_queues += queue.effect == "degraded" ? 0U : 1U;
            }
            facts.is_shared =
                std::ranges::count(manifest.parts, repository.id(), &ClusterPart::repository) > 1;
        } else {
            add_message_facts(repository.read_manifest(newest.id).summary(), facts);
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        facts.messages = {CheckResult::failed, error.what(), error.hint()};
    }
}

DrillFact find_last_drill(const Repository& repository, const RepositoryOrigins& origins,
                          const Assessment& assessment) {
    const auto is_foreign = [&](const std::string& id) {
        return std::ranges::any_of(assessment.relations, [&](const auto& relation) {
            return relation.first != "inherited" && std::ranges::contains(relation.second, id);
        });
    };
    try {
        const AnnotationIndex annotations(repository);
        const auto drilled = annotations.subjects_of("booted");
        for (const BackupOrigin& origin : origins.readable | std::views::reverse) {
            if (!std::ranges::binary_search(drilled, origin.id) || is_foreign(origin.id)) {
                continue;
            }
            if (const auto drill = drill_of(origin, annotations.read(origin.id))) {
                return {origin.id, drill->when, drill->findings == 0};
            }
        }
    } catch (const Error&) {
        throw_if_interrupted();  // a drill whose record cannot be read does not count
    }
    return {};
}

PartFacts gather_part_facts(const RepositoryOrigins& origins, const Assessment& assessment) {
    PartFacts facts;
    facts.absent = assessment.last_good->origin.absent_parts;
    if (!assessment.last_complete) {
        return facts;
    }
    facts.last_complete = sketch_of(*assessment.last_complete);
    const std::set usable(assessment.restore_points.begin(), assessment.restore_points.end());
    for (const BackupOrigin& origin : origins.readable) {
        if (origin.position > assessment.last_complete->origin.position ||
            !origin.absent_parts.empty() || !usable.contains(origin.instant)) {
            continue;
        }
        for (const auto& [node, stamp] : origin.nodes) {
            if (!std::ranges::contains(origin.parts_not_here, node)) {
                facts.newest[node] = {origin.id, origin.instant};
            }
        }
    }
    return facts;
}

void add_recovery_points(const Repository& repository, const RepositoryOrigins& origins,
                         const Assessment& assessment, BackupFacts& facts) try {
    if (assessment.recovery) {
        facts.recovery_point = recovery_point_of(repository, assessment.recovery->origin);
    }
    if (assessment.cluster_recovery) {
        const auto& origin = assessment.cluster_recovery->origin;
        const auto point = origin.id == facts.recovery_point.id
                               ? facts.recovery_point
                               : recovery_point_of(repository, origin);
        for (const auto& part : origin.parts) {
            if (origin.has_part_here(part.node)) {
                facts.part_points[part.node] = point;
            }
        }
    }
    const auto copied =
        std::ranges::find(origins.readable, facts.manual_copy.backup, &BackupOrigin::id);
    if (copied != origins.readable.end()) {
        facts.manual_copy_point = recovery_point_of(repository, *copied);
    }
} catch (const Error&) {
    throw_if_interrupted();  // otherwise it was deleted since the listing, and proves nothing
}

}  // namespace

BackupFacts gather_backup_facts(const Repository& repository, const RepositoryOrigins& origins,
                                const Assessment& assessment, InspectionDepth depth) {
    BackupFacts facts;
    facts.drill = find_last_drill(repository, origins, assessment);
    facts.lacks_privacy = !repository.master_keys() && !is_kept_private(repository.directory());
    facts.corrupt = assessment.corrupt;
    facts.usual_interval = find_usual_interval(assessment.restore_points);
    if (assessment.last_good) {
        // Absent parts have their own rules, because they are normal while members copy.
        auto last_good = *assessment.last_good;
        std::erase(last_good.condition.problems, BackupProblem::absent_parts);
        facts.last_good = sketch_of(last_good);
        facts.parts = gather_part_facts(origins, assessment);
        facts.oldest = assessment.restore_points.front();
        const auto& newest = assessment.last_good->origin;
        add_manifest_facts(repository, newest, facts);
        facts.inspection = inspect_backup(repository, newest.id, depth);
        facts.manual_copy = read_evidence(repository, EvidenceKind::copy, newest);
        facts.last_cluster_instant = assessment.last_cluster_instant;
        add_recovery_points(repository, origins, assessment, facts);
        if (const auto drill = read_evidence(repository, EvidenceKind::drill, newest);
            drill.backup > facts.drill.backup) {
            facts.drill = {drill.backup, drill.time, drill.passed};
        }
    }
    if (assessment.last_checked) {
        facts.last_checked = sketch_of(*assessment.last_checked);
    }
    facts.failure = assessment.failure;
    for (const OtherHistory& other : assessment.other_identities) {
        facts.other_identities.push_back({other.newest.identity, other.newest.id});
    }
    for (const OtherHistory& other : assessment.other_timelines) {
        facts.other_timelines.push_back(other.newest.timeline);
    }
    facts.has_foreign_backup = assessment.foreign_sequence.has_value();
    if (assessment.message_log) {
        facts.logged_period = check_logged_period(*assessment.message_log);
    }
    return facts;
}

std::string encode_backup_facts(const BackupFacts& facts) {
    return to_line(Json(facts));
}

std::optional<BackupFacts> decode_backup_facts(const std::string& text) try {
    // The record of the last copy may be from an earlier version, which lacks the newer fields.
    Json json = BackupFacts();
    json.update(Json::parse(text));
    return json.get<BackupFacts>();
} catch (const Json::exception&) {
    return std::nullopt;
}

std::string encode_member_facts(const MemberFacts& facts) {
    return to_line(Json(facts));
}

std::optional<MemberFacts> decode_member_facts(const std::string& text) try {
    return Json::parse(text).get<MemberFacts>();
} catch (const Json::exception&) {
    return std::nullopt;
}

}  // namespace hot_backup
