#include "sidecar/recover/resumed_settings.hpp"

#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/setup/setup_recovery.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::string_view local_rules = "retention.";
constexpr std::string_view copy_rules = "copy_to.retention.";

// As in MemberSettings::chosen.
bool is_turned_off(const std::string& value) {
    return value.empty() || value == "none" || value == "0";
}

std::string value_or_empty(const SettingValues& values, const std::string& name) {
    const auto found = values.find(name);
    return found == values.end() || is_turned_off(found->second) ? "" : found->second;
}

// By their names without the prefix.
SettingValues rules_among(const SettingValues& values, std::string_view prefix) {
    SettingValues rules;
    for (const auto& [name, value] : values) {
        if (name.starts_with(prefix) && !is_turned_off(value)) {
            rules[name.substr(prefix.size())] = value;
        }
    }
    return rules;
}

bool is_resumed_otherwise(std::string_view name) {
    constexpr auto prefixes =
        std::to_array<std::string_view>({"repository", "copy_to", "retention.", "required_settings",
                                         "encryption.", "s3.", "azure.", "gs.", "standby."});
    return std::ranges::any_of(prefixes, [&](auto prefix) { return name.starts_with(prefix); });
}

class SettingResumer {
public:
    SettingResumer(const StoredSettings& former, const std::vector<MemberSettings>& members)
        : former_(former), members_(members) {
        for (const auto& member : members) {
            present_.insert(member.chosen.begin(), member.chosen.end());
        }
    }

    ResumedSettings resume(const RecoveryLocation& location) && {
        for (const auto& [name, value] : effective_) {
            if (!is_resumed_otherwise(name)) {
                resume_setting(name, value);
            }
        }
        const bool had_stored_url =
            value_or_empty(effective_, "required_settings").contains(notify_url_name);
        if (had_stored_url && !effective_.contains(notify_url_name)) {
            resume_setting(notify_url_name, "stored");
        }
        result_.had_schedule = !value_or_empty(effective_, "schedule").empty();
        result_.has_schedule = !value_after("schedule").empty();
        resume_copies(location);
        return std::move(result_);
    }

private:
    std::string value_after(const std::string& name) const {
        return value_or_empty(result_.changes.contains(name) ? result_.changes : present_, name);
    }

    void resume_setting(const std::string& name, const std::string& value) {
        const auto present = value_or_empty(present_, name);
        const bool is_chosen_anew =
            !present.empty() && present != value_or_empty(former_.configured, name);
        if (is_chosen_anew || present == value_or_empty(effective_, name)) {
            return;
        }
        if (members_.front().settable.contains(name)) {
            result_.changes[name] = value;
        } else {
            result_.left_out.push_back(name);
        }
    }

    void resume_copies(const RecoveryLocation& location) {
        const auto is_location = [&](const std::string& other) {
            return is_same_location(other, location.path);
        };
        const bool is_repository =
            std::ranges::any_of(members_, is_location, &MemberSettings::repository);
        const auto former_copy = value_or_empty(effective_, "copy_to");
        const auto& repository = members_.front().repository;
        const bool has_own_bucket = store_kind(repository) && !is_repository;
        if (value_or_empty(present_, "copy_to").empty() && !has_own_bucket) {
            if (location.was_repository && !former_copy.empty()) {
                result_.changes["copy_to"] = former_copy;
            } else if (!is_repository) {
                result_.changes["copy_to"] = location.path;
            }
        }
        const bool is_copy = is_location(value_after("copy_to")) ||
                             std::ranges::any_of(members_, [&](const MemberSettings& member) {
                                 return is_location(value_or_empty(member.chosen, "copy_to"));
                             });
        if (!is_copy && !is_repository) {
            const auto copy_to = value_after("copy_to");
            result_.destination = copy_to.empty() ? repository : copy_to;
        }
        // The location's backups stay under the rules that they had.
        const bool keeps_local = resume_rules(local_rules, local_rules);
        const bool keeps_copies =
            resume_rules(is_copy && location.was_repository ? local_rules : copy_rules, copy_rules);
        const bool has_other_role = is_repository && !location.was_repository;
        result_.keeps_retention = keeps_local && keeps_copies && !has_other_role;
    }

    // The rules of a location only make sense together. Returns whether they are the former ones.
    bool resume_rules(std::string_view former_prefix, std::string_view prefix) {
        const auto wanted = rules_among(effective_, former_prefix);
        const auto present = rules_among(present_, prefix);
        if (present == wanted) {
            return true;
        }
        if (!present.empty() && present != rules_among(former_.configured, prefix)) {
            return false;
        }
        for (const auto& rule : present | std::views::keys) {
            result_.changes[std::string(prefix) + rule] = "none";
        }
        for (const auto& [rule, value] : wanted) {
            result_.changes[std::string(prefix) + rule] = value;
        }
        return true;
    }

    const StoredSettings& former_;
    const SettingValues effective_ = former_.effective();
    const std::vector<MemberSettings>& members_;
    SettingValues present_;
    ResumedSettings result_;
};

// Reading needs none of these, so the operator's command may lack them.
void add_writer_settings(const SettingValues& former, const std::string& location,
                         SettingValues& values) {
    const bool was_copy = is_same_location(value_or_empty(former, "copy_to"), location);
    for (const std::string name : {"s3.sse", "s3.kms_key_id", "s3.storage_class", "s3.lock"}) {
        const bool has_own = was_copy && former.contains("copy_to." + name);
        const auto value = value_or_empty(former, has_own ? "copy_to." + name : name);
        if (!value.empty() && store_kind(location) == StoreKind::s3) {
            values.emplace(name, value);
        }
    }
}

// A member that has a setting keeps it.
void add_missing_settings(const SettingValues& settings, const std::string& prefix,
                          const std::vector<MemberSettings>& members, SettingValues& wanted) {
    for (const auto& [name, value] : settings) {
        const auto has_it = [&](const auto& member) {
            return member.chosen.contains(prefix + name);
        };
        if (std::ranges::none_of(members, has_it)) {
            wanted[prefix + name] = value;
        }
    }
}

}  // namespace

ResumedSettings choose_resumed_settings(const StoredSettings& former,
                                        const std::vector<MemberSettings>& members,
                                        const RecoveryLocation& location) {
    return SettingResumer(former, members).resume(location);
}

SetupPlan plan_resumption(NodeControl& node, const ResumedSettings& resumed,
                          const StoredSettings& former, const std::string& location,
                          const std::string& notify_url, const SetupWarning& warn) {
    const auto members = node.members();
    SetupPlan plan;
    plan.changes = resumed.changes;
    plan.kept = members.front().chosen;
    if (store_kind(location) && resumed.destination.empty()) {
        auto storage = storage_settings_in_use(location);
        add_writer_settings(former.effective(), location, storage.values);
        const std::string prefix =
            is_same_location(plan.value("copy_to"), location) ? "copy_to." : "";
        add_missing_settings(storage.values, prefix, members, plan.wanted.values);
        add_missing_settings(storage.files, prefix, members, plan.wanted.files);
    }
    if (!notify_url.empty()) {
        add_missing_settings({{notify_url_name, notify_url}}, "", members, plan.wanted.files);
    }
    SetupWishes wishes;
    const auto key_file = keys_for(location).key_file;
    const bool keeps_own_key =
        !resumed.destination.empty() && !recovery_key_file(members.front()).empty();
    if (!key_file.empty() && !keeps_own_key) {
        wishes.key_text = key_file_text(read_key_file(key_file));
    }
    return complete_plan(node, members, std::move(plan), wishes, warn);
}

}  // namespace hot_backup
