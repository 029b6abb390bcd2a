#include "sidecar/diagnostics/check_backups.hpp"

#include "sidecar/base/plural.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

constexpr const char* see_node_status = "See `rabbitmqctl hot_backup_status`.";

std::vector<std::string> unacknowledged_timelines(const JudgedRepository& facts) {
    auto timelines = facts.other_timelines;
    std::erase_if(timelines, [&](const std::string& timeline) {
        return std::ranges::contains(facts.node.acknowledged, timeline);
    });
    return timelines;
}

// A restore is deliberate, so only a change that the node has detected itself is a failure.
std::optional<CheckResult> check_replaced_data(const JudgedRepository& facts) {
    const auto& node = facts.node;
    for (const auto& other : facts.other_identities | std::views::reverse) {
        if (!std::ranges::contains(node.data.supersedes, other.identity)) {
            return CheckResult{
                CheckResult::failed,
                "the identity of this node's data has changed: it is " + node.data.id +
                    ", but backup " + other.newest_backup + " has " + other.identity,
                "If the node has lost its data, restore that backup. If the change is intended, "
                "run `rabbitmqctl hot_backup_status --acknowledge-identity`, then create a backup.",
                "identity_changed"};
        }
    }
    if (facts.has_foreign_backup ||
        std::ranges::contains(unacknowledged_timelines(facts), node.forked_from)) {
        return CheckResult{CheckResult::failed,
                           "this node did not make all backups of its timeline: it was cloned, or "
                           "its disk was reverted",
                           see_node_status, "timeline_changed"};
    }
    return std::nullopt;
}

}  // namespace

std::optional<CheckResult> find_backup_failure(const JudgedRepository& facts) {
    if (auto replaced = check_replaced_data(facts)) {
        return replaced;
    }
    const auto& good = facts.last_good;
    const auto description = good ? describe_sketch(good) : "none";
    if (!facts.failure.empty()) {
        return CheckResult{
            CheckResult::failed, facts.failure + "; last good backup: " + description,
            "Create a new backup, and run `rabbitmq-hot-backup verify --all`.", "backup_bad"};
    }
    if (!facts.inspection.problem.empty()) {
        return CheckResult{
            CheckResult::failed,
            "the newest backup, " + good.id + ", cannot be restored: " + facts.inspection.problem,
            "Check the storage and its permissions, create a new backup, and run "
            "`rabbitmq-hot-backup verify --all`.",
            "backup_bad"};
    }
    if (now() < good.plausible_from) {
        return CheckResult{CheckResult::failed, description,
                           "Correct the clock, then create a new backup.", "clock_wrong"};
    }
    return std::nullopt;
}

CheckResult check_backups(const JudgedRepository& facts, const AgeLimit& limit,
                          const std::string& fix) {
    if (auto failure = find_backup_failure(facts)) {
        return *failure;
    }
    const auto& good = facts.last_good;
    if (!good) {
        return {limit.demanded ? CheckResult::failed : CheckResult::warning,
                "no backup of this node yet", fix, limit.code_if_none};
    }
    const auto description = describe_sketch(good);
    if (now() - good.instant > limit.age) {
        return {CheckResult::failed, description + "; the limit is " + format_age(limit.age), fix,
                limit.code_if_old};
    }
    CheckResult result;
    result.add(good.flaws.empty() ? CheckResult{CheckResult::ok, description}
                                  : CheckResult{CheckResult::warning, description,
                                                "See `rabbitmq-hot-backup show " + good.id + "`.",
                                                "backup_degraded"});
    if (const auto others = unacknowledged_timelines(facts); !others.empty()) {
        result.add({CheckResult::warning, "retention does not apply to timeline " + others.front(),
                    see_node_status, "timeline_changed"});
    }
    if (facts.corrupt > 0) {
        result.add(
            {CheckResult::warning,
             plural(facts.corrupt, "older backup is", "older backups are") + " corrupt",
             "Find out what deletes or changes files there, such as a cleanup job or a lifecycle "
             "rule. `rabbitmq-hot-backup list` marks those backups, and `delete` removes them.",
             "corrupt_backups"});
    }
    if (facts.inspection.is_archived) {
        result.add({CheckResult::warning, "the newest backup needs data in cold storage",
                    "Create a new backup, and change the bucket's lifecycle rule.",
                    "backup_archived"});
    }
    return result;
}

}  // namespace hot_backup
