#include "sidecar/setup/setup_settings.hpp"

#include "sidecar/setup/setup_undo_log.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

SettingValues hourly_retention(const std::string& prefix, const char* days) {
    return {{prefix + "keep_within", "1d"}, {prefix + "keep_daily", days}};
}

SettingValues continuous_retention(const std::string& prefix, const char* days) {
    return {{prefix + "keep_within", "15min"},
            {prefix + "keep_minutely", "120"},
            {prefix + "keep_hourly", "25"},
            {prefix + "keep_daily", days}};
}

// A runtime setting overrides the files of all members, so a value on any of them is kept.
class SettingChooser {
public:
    SettingChooser(const std::vector<MemberSettings>& members, const SetupWishes& wishes,
                   SetupPlan& plan)
        : members_(members), wishes_(wishes), plan_(plan) {
        for (const auto& member : members) {
            existing_.insert(member.chosen.begin(), member.chosen.end());
        }
    }

    // An existing value stays. Returns whether the setting will have a value.
    bool offer(const std::string& name, const std::string& value) {
        if (existing_.contains(name)) {
            plan_.kept[name] = existing_[name];
        } else if (!value.empty()) {
            plan_.changes[name] = value;
        }
        return existing_.contains(name) || !value.empty();
    }

    // Like offer(), but another existing value is replaced or rejected.
    bool demand(const std::string& name, const std::string& value) {
        const auto differs = [&](const SettingValues& settings) {
            const auto old = settings.find(name);
            return !value.empty() && old != settings.end() && old->second != value &&
                   !(name == "copy_to" && is_same_location(old->second, value));
        };
        if (wishes_.replaces && std::ranges::any_of(members_, differs, &MemberSettings::chosen)) {
            existing_.erase(name);
        } else if (differs(existing_)) {
            throw already_set("hot_backup." + name + " is already set to " + existing_[name]);
        }
        return offer(name, value);
    }

    void choose_transient() {
        const std::string name = "transient_messages";
        if (wishes_.transient == false) {
            demand(name, "false");
        } else {
            const bool overrules_value = wishes_.transient == true && existing_.contains(name);
            demand(name, overrules_value ? "true" : "");
        }
    }

    void choose_schedule(bool has_message_log) {
        const char* quiet = has_message_log ? "@every 5min" : "@hourly";
        const auto old = existing_.find("schedule");
        const bool is_continuous = old != existing_.end() && old->second == continuous_schedule;
        if (!wishes_.continuous) {
            offer("schedule", continuous_schedule);
        } else if (*wishes_.continuous) {
            demand("schedule", continuous_schedule);
        } else if (is_continuous) {
            demand("schedule", quiet);
        } else {
            offer("schedule", quiet);
        }
    }

    // The rules follow the schedule, which must be chosen first.
    void choose_retention(const std::string& prefix, const char* days) {
        auto wanted = plan_.is_continuous() ? continuous_retention(prefix, days)
                                            : hourly_retention(prefix, days);
        SettingValues rules;
        std::ranges::copy_if(existing_, std::inserter(rules, rules.end()), [&](const auto& rule) {
            return rule.first.starts_with(prefix) && !rule.first.ends_with("keep_tag");
        });
        if (wishes_.continuous == true && wishes_.replaces) {
            // The rules of an hourly setup would keep thousands of continuous backups.
            if (rules == hourly_retention(prefix, days)) {
                rules.clear();
            }
            // Those of a continuous setup before version 3.0 lack only this rule.
            const auto minutely = prefix + "keep_minutely";
            auto completed = rules;
            if (completed.emplace(minutely, wanted[minutely]).second && completed == wanted) {
                plan_.changes[minutely] = wanted[minutely];
            }
        }
        if (rules.empty()) {
            plan_.changes.merge(wanted);
        }
        plan_.kept.merge(rules);
    }

    void choose_undo_log() {
        auto undo_log = plan_undo_log(members_, !wishes_.no_undo_log);
        plan_.changes.merge(undo_log.changes);
        plan_.undo_note = undo_log.note;
        plan_.undo_spool_bytes = undo_log.spool_bytes;
        for (const auto& [name, value] : existing_) {
            if (name.starts_with("undo_log") && !plan_.changes.contains(name)) {
                plan_.kept[name] = value;
            }
        }
    }

private:
    const std::vector<MemberSettings>& members_;
    const SetupWishes& wishes_;
    SetupPlan& plan_;
    SettingValues existing_;
};

void choose_locations(const std::vector<MemberSettings>& members, const SetupWishes& wishes,
                      SetupPlan& plan) {
    for (const auto& member : members) {
        if (!wishes.repository.empty() && !is_same_location(member.repository, wishes.repository)) {
            plan.changes["repository"] = wishes.repository;
            plan.abandoned.insert(member.repository);
        }
        const auto copy = member.chosen.find("copy_to");
        if (plan.changes.contains("copy_to") && copy != member.chosen.end() &&
            !is_same_location(copy->second, wishes.copy_to)) {
            plan.abandoned.insert(copy->second);
        }
        if (member.has_runtime_repository) {
            plan.kept["repository"] = member.repository;
        }
    }
}

// Empty without object lock. The copies inherit the repository's lock, unless they have their own.
std::string lock_period(const MemberSettings& member, const StoreVariables& variables,
                        StoreRole role) {
    const std::string name = role == StoreRole::copy ? "copy_to.s3.lock" : "s3.lock";
    const auto variable = variable_for(role, "HOT_BACKUP_S3_LOCK");
    if (member.chosen.contains(name)) {
        return member.chosen.at(name);
    }
    if (variables.contains(variable)) {
        return variables.at(variable) == "none" ? "" : variables.at(variable);
    }
    return role == StoreRole::copy ? lock_period(member, variables, StoreRole::repository) : "";
}

}  // namespace

Error already_set(const std::string& message) {
    return {ErrorCode::usage, message,
            "Setup keeps existing settings. Omit the option, or add --replace."};
}

SetupPlan choose_settings(const std::vector<MemberSettings>& members, const SetupWishes& wishes) {
    SetupPlan plan;
    plan.members = members.size();
    plan.is_before_3_13 = std::ranges::any_of(members, &MemberSettings::is_before_3_13);
    plan.is_first_run = std::ranges::none_of(members, [](const MemberSettings& member) {
        return member.chosen.contains("schedule") && member.chosen.contains("drill.schedule");
    });
    SettingChooser chooser(members, wishes, plan);
    chooser.choose_transient();
    chooser.choose_schedule(chooser.demand("message_log.queues", wishes.message_log));
    chooser.offer("drill.schedule", "30 3 * * sun");
    // These two only appear in the printed configuration.
    chooser.offer("schedule.allow_missing", "");
    chooser.offer("required_settings", "");
    chooser.choose_retention("retention.", "7");
    if (chooser.demand("copy_to", wishes.copy_to)) {
        chooser.choose_retention("copy_to.retention.", "30");
    }
    chooser.choose_undo_log();
    choose_locations(members, wishes, plan);
    return plan;
}

void require_choice_under_lock(const SetupPlan& plan, const SetupWishes& wishes,
                               const MemberSettings& member, const StoreVariables& variables) {
    if (wishes.continuous || !plan.is_continuous()) {
        return;
    }
    const bool is_schedule_new = plan.changes.contains("schedule");
    for (const auto role : {StoreRole::repository, StoreRole::copy}) {
        const char* name = role == StoreRole::copy ? "copy_to" : "repository";
        const auto location = role == StoreRole::copy ? plan.value(name) : member.repository;
        const auto period = lock_period(member, variables, role);
        const bool is_locked = store_kind(location) == StoreKind::s3 && !period.empty();
        if (is_locked && (is_schedule_new || plan.changes.contains(name))) {
            throw Error(ErrorCode::usage,
                        location + " has an object lock of " + period +
                            ", so it would keep up to 8,640 continuous backups for each day of it",
                        std::string("Add --continuous to accept that, or --no-continuous") +
                            (is_schedule_new ? "" : " --replace") +
                            " for hourly backups. Nothing was changed.");
        }
    }
}

}  // namespace hot_backup
