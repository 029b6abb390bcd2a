#include "sidecar/setup/setup_undo_log.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/quantity.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t spool_mib = 1U << 20U;
constexpr std::uint64_t largest_undo_spool = 2048 * spool_mib;  // the setting's default
constexpr std::uint64_t unmeasured_undo_spool = 256 * spool_mib;
constexpr std::uint64_t undo_spool_step = 16 * spool_mib;
// The plugin never spools into this last part of the headroom.
constexpr std::uint64_t undo_spool_reserve = 256 * spool_mib;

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
    if (!has_undo_log_on(member) && undo_spool_limit(member.disk_headroom) == 0) {
        return "the data disk of " + member.node + " has too little free space";
    }
    return {};
}

UndoLogPlan without_undo_log(const std::string& reason) {
    return {.changes = {},
            .note = "The undo log is not turned on, because " + reason +
                    ". Without it, undo may miss messages that arrived after the last backup, "
                    "and deliver processed ones again."};
}

// Returns the limit that will apply. One setting serves all members, so the fullest disk decides.
std::string choose_undo_spool(const std::vector<MemberSettings>& members, SettingValues& changes) {
    auto limit = largest_undo_spool;
    std::uint64_t spooled = 0;
    for (const auto& member : members) {
        if (auto chosen = chosen_on(member, "undo_log.max_spool"); !chosen.empty()) {
            return chosen;
        }
        limit = std::min(limit, undo_spool_limit(member.disk_headroom));
        spooled = std::max(spooled, member.undo_spool_bytes);
    }
    const bool would_drop_records = limit <= spooled;
    auto text = std::to_string((would_drop_records ? largest_undo_spool : limit) / spool_mib);
    text += "MiB";
    if (!would_drop_records) {
        changes["undo_log.max_spool"] = text;
    }
    return text;
}

}  // namespace

// A spooled message is also in its queue, and the backup that drains the spool often goes to the
// same disk. A quarter leaves as much for each of those, and for growth.
std::uint64_t undo_spool_limit(std::optional<std::uint64_t> headroom) {
    if (!headroom) {
        return unmeasured_undo_spool;
    }
    const auto usable = *headroom - std::min(*headroom, undo_spool_reserve);
    const auto share = usable / 4;
    return std::min(share - share % undo_spool_step, largest_undo_spool);
}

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
        // The setting keeps a later run from turning it on.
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
    const auto spool = choose_undo_spool(members, plan.changes);
    plan.spool_bytes = parse_size(spool).value_or(largest_undo_spool);
    plan.note = "The undo log makes the undo of a purge or a deletion exact. It costs up to " +
                spool +
                " on each node's data disk, and broker CPU (measured in docs/benchmarks.md). "
                "Purged messages stay in the backups until retention deletes those.";
    if (plan.changes.contains("undo_log")) {
        plan.note += " You can leave it off (--no-undo-log).";
    }
    return plan;
}

}  // namespace hot_backup
