#include "sidecar/setup/setup_plan.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/setup/setup_survey.hpp"
#include "sidecar/setup/setup_undo_log.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

Error already_set(const std::string& message) {
    return {ErrorCode::usage, message,
            "Setup keeps existing settings. Omit the option, or add --replace."};
}

// Drops the rules of an earlier setup, which would keep thousands of frequent backups.
void forget_hourly_retention(const std::string& prefix, const char* days, SettingValues& existing) {
    SettingValues rules;
    std::ranges::copy_if(existing, std::inserter(rules, rules.end()), [&](const auto& setting) {
        return setting.first.starts_with(prefix) && !setting.first.ends_with("keep_tag");
    });
    if (rules == SettingValues{{prefix + "keep_within", "1d"}, {prefix + "keep_daily", days}}) {
        std::erase_if(existing, [&](const auto& setting) { return rules.contains(setting.first); });
    }
}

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
        const auto differs = [&](const SettingValues& settings) {
            const auto old = settings.find(name);
            return !value.empty() && old != settings.end() && old->second != value &&
                   !(name == "copy_to" && is_same_location(old->second, value));
        };
        if (wishes.replaces && std::ranges::any_of(members, differs, &MemberSettings::chosen)) {
            existing.erase(name);
        } else if (differs(existing)) {
            throw already_set("hot_backup." + name + " is already set to " + existing[name]);
        }
        return offer(name, value);
    };
    const auto offer_retention = [&](const std::string& prefix, const char* days) {
        if (wishes.continuous && wishes.replaces) {
            forget_hourly_retention(prefix, days, existing);
        }
        const auto before = plan.kept.size();
        std::ranges::copy_if(
            existing, std::inserter(plan.kept, plan.kept.end()), [&](const auto& setting) {
                return setting.first.starts_with(prefix) && !setting.first.ends_with("keep_tag");
            });
        if (plan.kept.size() > before) {
            return;
        }
        plan.changes.insert({{prefix + "keep_within", "1d"}, {prefix + "keep_daily", days}});
        if (wishes.continuous) {
            plan.changes[prefix + "keep_within"] = "15min";
            plan.changes[prefix + "keep_hourly"] = "25";
        }
    };
    const bool has_log = demand("message_log.queues", wishes.message_log);
    demand("transient_messages", wishes.transient ? "true" : "");
    if (wishes.continuous) {
        demand("schedule", continuous_schedule);
    } else {
        offer("schedule", has_log ? "@every 5min" : "@hourly");
    }
    offer("schedule.allow_missing", members.size() > 1 ? "true" : "");
    offer("drill.schedule", "30 3 * * sun");
    offer("required_settings", "");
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

void choose_local_settings(NodeControl& node, const MemberSettings& member,
                           const SetupWishes& wishes, SetupPlan& plan) {
    auto storage = storage_settings(wishes.storage, member.repository, plan.value("copy_to"));
    plan.wanted = std::move(storage.settings);
    plan.sources = std::move(storage.sources);
    if (member.chosen.contains(storage.superseded)) {
        if (!wishes.replaces) {
            throw already_set("hot_backup." + storage.superseded + " has other credentials");
        }
        plan.wanted.removed.insert(storage.superseded);
    }
    if (!wishes.key_text.empty()) {
        plan.wanted.files[local_key_name] = wishes.key_text;
        plan.sources[local_key_name] = wishes.key_file;
    }
    if (!wishes.notify_url.empty()) {
        check_notification_url(wishes.notify_url);
        plan.wanted.files["notify.url"] = wishes.notify_url;
    }
    plan.wanted.removed.insert(wishes.unset.begin(), wishes.unset.end());
    plan.local = node.propose_local(plan.wanted);
    for (const auto& name : plan.local.replaced) {
        if (!wishes.replaces && !plan.wanted.removed.contains(name)) {
            throw already_set("hot_backup." + name + " is already set to another value");
        }
    }
    plan.changes.insert(plan.local.runtime_changes.begin(), plan.local.runtime_changes.end());
}

bool stores_other_key(const SetupPlan& plan, const std::string& written_key) {
    const auto given = plan.wanted.files.find(local_key_name);
    return given != plan.wanted.files.end() && !written_key.empty() &&
           key_name(key_from_text(given->second)) != written_key;
}

void check_member_machine(NodeControl& node, const MemberSettings& member, const SetupPlan& plan,
                          const SetupWarning& warn) {
    std::vector<std::string> locations{member.repository};
    if (member.chosen.contains("copy_to")) {
        locations.push_back(member.chosen.at("copy_to"));
    }
    const auto survey = node.survey(member.node, locations);
    for (const auto& name : survey.at("written").get<std::vector<std::string>>()) {
        if (member.chosen.contains(name)) {
            continue;
        }
        const auto pending = "hot_backup." + name + " in the configuration file of " + member.node +
                             " is not in effect";
        if (name == local_key_name && !plan.local.is_encrypted) {
            throw Error(ErrorCode::usage, pending + ", so backups would not be encrypted",
                        "Name that key with --key-file, or restart the node. Nothing was changed.");
        }
        if (name == local_key_name && stores_other_key(plan, survey.at("written_key"))) {
            throw Error(
                ErrorCode::usage, pending + ", and would replace this key at a restart",
                "Name that key with --key-file, or remove it from the file. Nothing was changed.");
        }
        warn(pending + ". From the next restart, it overrides what setup stores");
    }
    for (const auto& location : survey.at("in_data_directory")) {
        warn(location.get<std::string>() + " is inside the data directory of " + member.node +
             ", so a reset or the loss of that directory destroys the backups in it");
    }
}

// The nodes' own hints are about their environment and about other commands.
Error with_setup_hint(const Error& error, const SettingValues& locations,
                      const SetupWishes& wishes) {
    const std::string message = error.what();
    const bool is_copy = message.find(": copy_to: ") != std::string::npos;
    if (!is_copy && message.find(": repository: ") == std::string::npos) {
        return error;
    }
    const auto& location = locations.at(is_copy ? "copy_to" : "repository");
    if (message.find(" is not encrypted") != std::string::npos) {
        return {error, location + " is an unencrypted repository, and cannot be encrypted in place",
                std::string("Name an empty location with ") +
                    (is_copy ? "--copy-to, and add --replace" : "--backup-to") +
                    ". The old backups stay where they are. Nothing was changed."};
    }
    if (store_kind(location) && !wishes.storage.has_credentials()) {
        return {error, message,
                "The nodes do not see the variables of your shell. To give them credentials, run "
                "`rabbitmq-hot-backup setup` with --credentials-file or --credentials-from-env. "
                "Nothing was changed."};
    }
    return error;
}

void check_log_pattern(NodeControl& node, const std::string& pattern, const SetupWarning& warn) {
    const auto is_logged = [&](const QueueName& queue) { return is_logged_by(pattern, queue); };
    if (!pattern.empty() && std::ranges::none_of(node.queue_names(), is_logged)) {
        warn("the message log's pattern \"" + pattern +
             "\" matches no queue. It is a regular expression, such as ^(orders|invoices)$");
    }
}

void add_retention_effect(NodeControl& node, const std::string& member, const std::string& location,
                          bool is_copy, SetupPlan& plan) {
    const std::string prefix = is_copy ? "copy_to.retention." : "retention.";
    const bool is_new = plan.changes.contains(prefix + "keep_within");
    if (!is_new && !plan.changes.contains("schedule") &&
        !plan.changes.contains(is_copy ? "copy_to" : "repository")) {
        return;
    }
    const auto preview = node.preview_retention(member, location, is_copy, plan.changes);
    const auto expiring =
        preview.at("kept").get<std::uint64_t>() - preview.value("out_of_scope", 0U);
    const RetentionEffect effect{member, location, is_new ? prefix : "", preview.at("removed"),
                                 expiring};
    if (!effect.removed.empty() || effect.kept > 0) {
        plan.effects.push_back(effect);
    }
}

}  // namespace

std::string SetupPlan::value(const std::string& name) const {
    const auto& values = changes.contains(name) ? changes : kept;
    return values.contains(name) ? values.at(name) : "";
}

MemberSettings SetupPlan::applied_to(MemberSettings member) const {
    for (const auto& [name, text] : changes) {
        if (name == "repository") {
            member.repository = text;
        } else {
            member.chosen[name] = text;
        }
    }
    return member;
}

std::vector<std::string> SetupPlan::configuration_lines() const {
    auto all = changes;
    all.insert(kept.begin(), kept.end());
    std::vector<std::string> lines;
    for (const auto& [name, text] : all) {
        // They begin a comment and a substitution, and older releases have no quoting.
        const bool is_misread =
            text.find('#') != std::string::npos || text.find("$(") != std::string::npos;
        lines.push_back((is_misread ? "# needs advanced.config: hot_backup." : "hot_backup.") +
                        name + " = " + text);
    }
    return lines;
}

void SetupPlan::withhold_retention() {
    if (changes.contains("schedule") && changes.at("schedule") == continuous_schedule) {
        throw Error(ErrorCode::usage,
                    "continuous backups need their retention, which also applies to the existing "
                    "backups in " +
                        effects.front().location,
                    "Add --yes to agree. Nothing was changed.");
    }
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

SetupPlan plan_setup(NodeControl& node, const SetupWishes& wishes, const SetupWarning& warn) {
    auto members = node.members();
    auto plan = choose_settings(members, wishes);
    plan.is_first_run = std::ranges::none_of(members, [](const MemberSettings& member) {
        return member.chosen.contains("schedule") && member.chosen.contains("drill.schedule");
    });
    choose_locations(members, wishes, plan);
    for (auto& member : members) {
        member = plan.applied_to(member);
    }
    choose_local_settings(node, members.front(), wishes, plan);
    std::erase_if(plan.kept, [&](const auto& kept) { return plan.changes.contains(kept.first); });
    for (const auto& member : members) {
        check_member_machine(node, member, plan, warn);
    }
    for (const auto& member : members) {
        auto values = plan.changes;
        values["repository"] = member.repository;
        if (const auto own = member.chosen.find("copy_to"); own != member.chosen.end()) {
            values.insert(*own);
        }
        try {
            node.test_settings(member.node, values);
        } catch (const Error& error) {
            throw with_setup_hint(error, values, wishes);
        }
        add_retention_effect(node, member.node, member.repository, false, plan);
        if (values.contains("copy_to")) {
            add_retention_effect(node, member.node, values["copy_to"], true, plan);
        }
    }
    check_log_pattern(node, wishes.message_log, warn);
    if (plan.changes.contains("repository")) {
        warn("also add `hot_backup.repository = " + wishes.repository +
             "` to rabbitmq.conf on every node. Otherwise, the restore of a stopped node looks in "
             "the old repository");
    }
    return plan;
}

}  // namespace hot_backup
