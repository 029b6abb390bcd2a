#include "sidecar/setup/setup_undo_log.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/quantity.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Empty if the member has the default.
std::string chosen_on(const MemberSettings& member, const std::string& name) {
    const auto found = member.chosen.find(name);
    return found == member.chosen.end() ? "" : found->second;
}

bool has_undo_log_on(const MemberSettings& member) {
    return chosen_on(member, "undo_log") == "true";
}

// Empty if there is none.
std::string undo_log_obstacle(const MemberSettings& member) {
    if (member.is_before_3_13) {
        return member.node + " runs a RabbitMQ older than 3.13";
    }
    if (!member.can_capture) {
        return "the plugin cannot capture messages on the RabbitMQ of " + member.node;
    }
    if (chosen_on(member, "undo_log") == "false") {
        return "hot_backup.undo_log is set to false on " + member.node;
    }
    return {};
}

UndoLogPlan without_undo_log(const std::string& reason) {
    return {.changes = {},
            .note = "The undo log is not turned on, because " + reason +
                    ". Without it, undo may miss messages that arrived after the last backup, "
                    "and deliver processed ones again."};
}

}  // namespace

UndoLogPlan plan_undo_log(const std::vector<MemberSettings>& members, bool is_wanted) {
    if (!is_wanted) {
        if (std::ranges::any_of(members, has_undo_log_on)) {
            throw Error(ErrorCode::usage, "hot_backup.undo_log is already set to true",
                        "Setup keeps existing settings. Omit the option, or run `rabbitmqctl "
                        "set_hot_backup undo_log false` first.");
        }
        auto declined = without_undo_log("you declined it (--no-undo-log)");
        const auto is_declined = [](const MemberSettings& member) {
            return chosen_on(member, "undo_log") == "false";
        };
        // Otherwise the schedule would turn it on.
        if (std::ranges::none_of(members, is_declined)) {
            declined.changes["undo_log"] = "false";
        }
        return declined;
    }
    for (const auto& member : members) {
        if (const auto obstacle = undo_log_obstacle(member); !obstacle.empty()) {
            return without_undo_log(obstacle);
        }
    }
    UndoLogPlan plan;
    if (!std::ranges::all_of(members, has_undo_log_on)) {
        plan.changes["undo_log"] = "true";
    }
    plan.spool_bytes =
        std::ranges::max(members, {}, &MemberSettings::undo_spool_limit).undo_spool_limit;
    plan.note = "The undo log makes the undo of a purge or a deletion exact. It costs up to " +
                format_bytes(plan.spool_bytes) +
                " on each node's data disk, and broker CPU (measured in docs/benchmarks.md). "
                "Purged messages stay in the backups until retention deletes those.";
    if (plan.changes.contains("undo_log")) {
        plan.note += " You can leave it off (--no-undo-log).";
    }
    return plan;
}

}  // namespace hot_backup
