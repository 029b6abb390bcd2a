#include "sidecar/diagnostics/setup_plan.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/diagnostics/setup_undo_log.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A runtime setting overrides the files of all members, so a value on any of them is kept.
SetupPlan choose_settings(const std::vector<MemberSettings>& members, const SetupWishes& wishes) {
    SettingValues existing;
    for (const auto& member : members) {
        existing.insert(member.chosen.begin(), member.chosen.end());
    }
    SetupPlan plan;
    const auto offer = [&](const std::string& name, const std::string& value) {
        if (existing.contains(name)) {
            plan.kept[name] = existing[name];
        } else if (!value.empty()) {
            plan.changes[name] = value;
        }
        return existing.contains(name) || !value.empty();
    };
    const auto demand = [&](const std::string& name, const std::string& value) {
        if (!value.empty() && existing.contains(name) && existing[name] != value &&
            !(name == "copy_to" && is_same_location(existing[name], value))) {
            throw Error(ErrorCode::usage,
                        "hot_backup." + name + " is already set to " + existing[name],
                        "Setup keeps existing settings. Omit the option, or run `rabbitmqctl "
                        "set_hot_backup " +
                            name + " VALUE` first.");
        }
        return offer(name, value);
    };
    const auto offer_retention = [&](const std::string& prefix, const char* days) {
        const auto before = plan.kept.size();
        std::ranges::copy_if(
            existing, std::inserter(plan.kept, plan.kept.end()), [&](const auto& setting) {
                return setting.first.starts_with(prefix) && !setting.first.ends_with("keep_tag");
            });
        if (plan.kept.size() == before) {
            plan.changes.insert({{prefix + "keep_within", "1d"}, {prefix + "keep_daily", days}});
        }
    };
    const bool has_log = demand("message_log.queues", wishes.message_log);
    demand("transient_messages", wishes.transient ? "true" : "");
    offer("schedule", has_log ? "@every 5min" : "@hourly");
    offer("schedule.allow_missing", members.size() > 1 ? "true" : "");
    offer("drill.schedule", "30 3 * * sun");
    offer_retention("retention.", "7");
    if (demand("copy_to", wishes.copy_to)) {
        offer_retention("copy_to.retention.", "30");
    }
    auto undo_log = plan_undo_log(members, !wishes.no_undo_log);
    plan.changes.merge(undo_log.changes);
    plan.undo_note = undo_log.note;
    plan.undo_spool_bytes = undo_log.spool_bytes;
    plan.members = members.size();
    for (const auto& [name, value] : existing) {
        if (name.starts_with("undo_log") && !plan.changes.contains(name)) {
            plan.kept[name] = value;
        }
    }
    plan.is_before_3_13 = std::ranges::any_of(members, &MemberSettings::is_before_3_13);
    return plan;
}

void add_retention_effect(NodeControl& node, const std::string& member, const std::string& location,
                          bool is_copy, SetupPlan& plan) {
    const std::string prefix = is_copy ? "copy_to.retention." : "retention.";
    const bool is_new = plan.changes.contains(prefix + "keep_within");
    if (!is_new && !plan.changes.contains("schedule") &&
        !(is_copy && plan.changes.contains("copy_to"))) {
        return;
    }
    const auto preview = node.preview_retention(member, location, is_copy, plan.changes);
    const RetentionEffect effect{member, location, is_new ? prefix : "", preview.at("removed"),
                                 preview.at("kept")};
    if (!effect.removed.empty() || effect.kept > 0) {
        plan.effects.push_back(effect);
    }
}

}  // namespace

void SetupPlan::withhold_retention() {
    for (const auto& effect : effects) {
        if (effect.prefix.empty()) {
            throw Error(ErrorCode::usage,
                        "the configured retention would begin to apply to the backups in " +
                            effect.location,
                        "Add --yes to agree, or change the retention first. Nothing was changed.");
        }
        std::erase_if(
            changes, [&](const auto& setting) { return setting.first.starts_with(effect.prefix); });
    }
}

SetupPlan plan_setup(NodeControl& node, const SetupWishes& wishes) {
    const auto members = node.members();
    auto plan = choose_settings(members, wishes);
    for (const auto& member : members) {
        auto values = plan.changes;
        values["repository"] = member.repository;
        if (const auto own = member.chosen.find("copy_to"); own != member.chosen.end()) {
            values.insert(*own);
        }
        node.test_settings(member.node, values);
        add_retention_effect(node, member.node, member.repository, false, plan);
        if (values.contains("copy_to")) {
            add_retention_effect(node, member.node, values["copy_to"], true, plan);
        }
    }
    return plan;
}

}  // namespace hot_backup
