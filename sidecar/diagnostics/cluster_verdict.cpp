#include "sidecar/diagnostics/cluster_verdict.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/base/version.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// `reason`: "timeout", "down", or the version of another release.
CheckResult unanswered_problem(const std::string& node, const Json& reason) {
    if (reason == "timeout") {
        return {CheckResult::warning, node + " did not report on its backups in time",
                "Run `rabbitmq-hot-backup check` on that node.", "member_unchecked"};
    }
    if (reason == "down") {
        return {CheckResult::warning, node + " is down, or does not run the plugin",
                "Start it with the plugin enabled, or remove it from the cluster.", "member_down"};
    }
    return {CheckResult::warning,
            node + " counts as absent, because it runs version " + reason.get<std::string>() +
                " of the plugin, and this node version " + std::string(program_version),
            "Finish the upgrade on all nodes, then run `rabbitmq-hot-backup run-now`.",
            "member_down"};
}

void add_member_problem(const std::string& node, const CheckResult& problem,
                        std::vector<CheckResult>& problems) {
    const auto same = std::ranges::find_if(problems, [&](const CheckResult& other) {
        return other.code == problem.code && other.status == problem.status &&
               other.message == problem.message && other.is_accepted == problem.is_accepted;
    });
    auto& listed = same != problems.end() ? *same : problems.emplace_back(problem);
    listed.nodes.push_back(node);
}

bool protects_less(const BackupFacts& one, const BackupFacts& other) {
    return std::pair(is_restorable(one), one.last_good.instant) <
           std::pair(is_restorable(other), other.last_good.instant);
}

}  // namespace

ClusterVerdict::ClusterVerdict(const Json& reports) {
    for (const auto& entry : reports.items()) {
        const auto& node = entry.key();
        if (!entry.value().is_object()) {
            members_[node] = {};
            silent_.insert(node);
            unanswered_.push_back(unanswered_problem(node, entry.value()));
            continue;
        }
        members_[node] =
            decode_member_facts(entry.value().value("member", "")).value_or(MemberFacts());
        for (const auto& problem : problems_in_report(entry.value())) {
            add_member_problem(node, problem, reported_);
        }
    }
    for (auto& problem : reported_) {
        if (problem.nodes.size() < members_.size() - unanswered_.size()) {
            problem.message.insert(0, "on " + joined(problem.nodes, ", ") + ": ");
        }
    }
}

void ClusterVerdict::refresh(const std::string& node, MemberFacts facts, bool has_read_copy) {
    auto& cached = members_[node];
    facts.own_copy = has_read_copy ? cached.own_copy : "";
    // A node whose last copy failed may not see the real destination.
    facts.overrules_peers = facts.overrules_peers || !facts.own_copy.empty();
    cached = std::move(facts);
}

ProtectionReport ClusterVerdict::report() const {
    ProtectionReport merged;
    for (const auto& problem : problems()) {
        merged.verdict.add("members", problem);
    }
    const auto facts = outcome_facts();
    merged.outcome = describe_protection(facts);
    merged.last_backup = facts.backups.last_good;
    merged.last_drill = facts.drill;
    merged.last_copy = covering_all(&MemberFacts::copied);
    return merged;
}

CheckResult ClusterVerdict::check_others(const std::string& node) const {
    CheckResult result;
    for (const auto& problem : problems()) {
        if (!std::ranges::contains(problem.nodes, node)) {
            result.add(problem);
        }
    }
    if (result.findings.empty()) {
        return {CheckResult::ok, "the other members report no further problem"};
    }
    return result;
}

std::string ClusterVerdict::accepted_warnings() const {
    std::string accepted;
    for (const auto& member : members_) {
        accepted += member.second.accepted_warnings + ',';
    }
    return accepted;
}

std::vector<CheckResult> ClusterVerdict::problems() const {
    auto all = unanswered_;
    if (auto incomplete = check_completeness(); incomplete.status != CheckResult::ok) {
        all.push_back(std::move(incomplete));
    }
    for (auto& problem : all) {
        problem.accept("members", accepted_warnings());
    }
    all.append_range(reported_);
    return all;
}

// Parts are normally absent while members copy, and a member that is late reports that itself. But
// once all have copied the same backup, the last of them must have found it complete.
CheckResult ClusterVerdict::check_completeness() const {
    const auto& id = members_.begin()->second.own_copy;
    const bool is_copied_by_all = std::ranges::all_of(
        members_, [&](const auto& member) { return member.second.own_copy == id; });
    if (!is_copied_by_all || covering_all(&MemberFacts::copied).id >= id) {
        return {};
    }
    return {CheckResult::warning,
            "the off-site copy of " + id + " lacks a part, although every member has copied it",
            "Run `rabbitmq-hot-backup run-now`, and find out what deletes files there.",
            "copy_incomplete"};
}

// What a member that does not answer has last told the others of its copies.
RecordedCopies ClusterVerdict::last_heard_of(const std::string& node) const {
    RecordedCopies newest;
    for (const auto& member : members_) {
        const auto heard = member.second.of_peers.find(node);
        if (heard != member.second.of_peers.end() && heard->second.point.id > newest.point.id) {
            newest = heard->second;
        }
    }
    return silent_.contains(node) ? newest : RecordedCopies();
}

// Each member lists the destination after its own copy, so only the last one sees a backup
// complete. A node's data is therefore as recent as the best that any member has seen of it, and
// the cluster's is as old as that of its worst node. This also holds for separate destinations.
RecoveryPoint ClusterVerdict::covering_all(PartPoints MemberFacts::*parts) const {
    std::optional<RecoveryPoint> oldest;
    for (const auto& [node, facts] : members_) {
        auto newest = last_heard_of(node).point;
        for (const auto& [witness, seen] : members_) {
            const auto part = (seen.*parts).find(node);
            const bool counts = witness == node || !facts.overrules_peers;
            if (counts && part != (seen.*parts).end()) {
                newest = newer_of(newest, part->second);
            }
        }
        oldest = older_of(oldest.value_or(newest), newest);
    }
    return *oldest ? newer_of(*oldest, appended_by_all()) : *oldest;
}

// Between two listings, members only know what they have copied themselves.
RecoveryPoint ClusterVerdict::appended_by_all() const {
    std::optional<RecoveryPoint> oldest;
    std::string since;
    for (const auto& [node, facts] : members_) {
        const auto appended = silent_.contains(node) ? last_heard_of(node) : facts.appended;
        if (appended.since.empty()) {
            return {};
        }
        oldest = older_of(oldest.value_or(appended.point), appended.point);
        since = std::max(since, appended.since);
    }
    return oldest->id >= since ? *oldest : RecoveryPoint();
}

// A backup of one member alone does not count. A new member has no backup, and nothing to lose.
RecoveryPoint ClusterVerdict::oldest_local_point() const {
    std::optional<RecoveryPoint> oldest;
    for (const auto& [node, facts] : members_) {
        if (facts.backups.last_good) {
            const auto& points = facts.backups.part_points;
            const auto own = points.contains(node) ? points.at(node) : RecoveryPoint();
            oldest = older_of(oldest.value_or(own), own);
        }
    }
    return oldest.value_or(RecoveryPoint());
}

OutcomeFacts ClusterVerdict::outcome_facts() const {
    OutcomeFacts merged;
    merged.is_of_cluster = true;
    merged.is_logging = true;
    merged.undo_coverage = UndoCoverage::all;
    merged.accepted_warnings = accepted_warnings();
    std::string volume;
    bool is_exposed = false;
    for (const auto& member : members_) {
        const auto& facts = member.second;
        const bool is_worst =
            !merged.backups.last_good || protects_less(facts.backups, merged.backups);
        if (facts.backups.last_good && is_worst) {
            merged.backups = facts.backups;
        }
        if (facts.drill.time > merged.drill.time) {
            merged.drill = facts.drill;
        }
        merged.clock_steps = largest_steps(merged.clock_steps, facts.clock_steps);
        merged.is_logging = merged.is_logging && facts.is_logging;
        merged.undo_coverage = std::min(merged.undo_coverage, facts.undo_coverage);
        if (merged.recovery_warning.empty()) {
            merged.recovery_warning = facts.recovery_warning;
        }
        if (volume.empty()) {
            volume = facts.volume;
        }
        is_exposed = is_exposed || facts.is_exposed;
    }
    merged.backups.recovery_point = oldest_local_point();
    if (const auto off_site = covering_all(&MemberFacts::off_site); off_site && !is_exposed) {
        merged.elsewhere = {off_site, volume};
    }
    return merged;
}

}  // namespace hot_backup
