#include "sidecar/diagnostics/check_backups.hpp"

#include "sidecar/diagnostics/backup_description.hpp"

#include <ranges>

namespace hot_backup {
namespace {

constexpr const char* see_node_status = "See `rabbitmqctl hot_backup_status`.";

// A restore is deliberate, so only a change that the node has detected itself is a failure.
std::optional<CheckResult> check_replaced_data(const Assessment& assessment,
                                               const NodeState& node) {
    for (const OtherHistory& other : assessment.other_identities | std::views::reverse) {
        if (!other.acknowledged) {
            return CheckResult{
                CheckResult::failed,
                "the identity of this node's data has changed: it is " + node.data.id +
                    ", but backup " + other.newest.id + " has " + other.newest.identity,
                "If the node has lost its data, restore that backup. If the change is intended, "
                "run "
                "`rabbitmqctl hot_backup_status --acknowledge-identity`, then create a backup."};
        }
    }
    bool is_forked = assessment.foreign_sequence.has_value();
    for (const OtherHistory& other : assessment.other_timelines) {
        is_forked = is_forked || (!other.acknowledged && other.newest.timeline == node.forked_from);
    }
    if (is_forked) {
        return CheckResult{CheckResult::failed,
                           "this node did not make all backups of its timeline: it was cloned, or "
                           "its disk was reverted",
                           see_node_status};
    }
    return std::nullopt;
}

}  // namespace

CheckResult check_backups(const Assessment& assessment, const NodeState& node,
                          const AgeLimit& limit, const std::string& fix) {
    if (auto replaced = check_replaced_data(assessment, node)) {
        return *replaced;
    }
    const auto& good = assessment.last_good;
    const auto description = good ? describe_judged(*good) : "none";
    if (!assessment.failure.empty()) {
        return {CheckResult::failed, assessment.failure + "; last good backup: " + description,
                "Create a new backup, and run `rabbitmq-hot-backup verify --all`."};
    }
    if (!good) {
        return {limit.demanded ? CheckResult::failed : CheckResult::warning,
                "no backup of this node yet", fix};
    }
    if (now() < plausible_from(good->origin)) {
        return {CheckResult::failed, description, "Correct the clock, then create a new backup."};
    }
    if (now() - good->origin.instant > limit.age) {
        return {CheckResult::failed, description + "; the limit is " + format_age(limit.age), fix};
    }
    if (!good->condition.problems.empty()) {
        return {CheckResult::warning, description,
                "See `rabbitmq-hot-backup show " + good->origin.id + "`."};
    }
    for (const OtherHistory& other : assessment.other_timelines) {
        if (!other.acknowledged) {
            return {CheckResult::warning,
                    description + "; retention does not apply to timeline " + other.newest.timeline,
                    see_node_status};
        }
    }
    return {CheckResult::ok, description};
}

}  // namespace hot_backup
