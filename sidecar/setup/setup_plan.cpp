#include "sidecar/setup/setup_plan.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/setup/setup_encryption.hpp"
#include "sidecar/setup/setup_settings.hpp"
#include "sidecar/setup/setup_survey.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool is_about_unencrypted_repository(const Error& error) {
    return std::string_view(error.what()).contains(" is not encrypted");
}

// Needs a proposed key. The storage test of the whole plan reports any other problem.
bool has_unencrypted_repository(NodeControl& node, const MemberSettings& member) try {
    node.test_settings(member.node, {{"repository", member.repository}});
    return false;
} catch (const Error& error) {
    throw_if_interrupted();
    return is_about_unencrypted_repository(error);
}

// A repository cannot be encrypted in place, so a first key is then for the copies alone.
std::string setting_for_key(NodeControl& node, const std::vector<MemberSettings>& members,
                            const SetupWishes& wishes, const SetupPlan& plan) {
    if (plan.changes.contains("repository") || plan.value("copy_to").empty()) {
        return local_key_name;
    }
    if (auto existing = existing_key_setting(members); !existing.empty()) {
        return existing;
    }
    auto trial = plan.wanted;
    trial.files[local_key_name] = wishes.key_text;
    node.propose_local(trial);
    const auto is_unencrypted = [&](const MemberSettings& member) {
        return has_unencrypted_repository(node, member);
    };
    return std::ranges::any_of(members, is_unencrypted) ? copy_key_name : local_key_name;
}

void choose_local_settings(NodeControl& node, const std::vector<MemberSettings>& members,
                           const SetupWishes& wishes, SetupPlan& plan) {
    const auto& member = members.front();
    auto storage = storage_settings(wishes.storage, member.repository, plan.value("copy_to"));
    plan.wanted.values.merge(storage.settings.values);
    plan.wanted.files.merge(storage.settings.files);
    plan.sources = std::move(storage.sources);
    if (member.chosen.contains(storage.superseded)) {
        if (!wishes.replaces) {
            throw already_set("hot_backup." + storage.superseded + " has other credentials");
        }
        plan.wanted.removed.insert(storage.superseded);
    }
    if (!wishes.notify_url.empty()) {
        check_notification_url(wishes.notify_url);
        plan.wanted.files[notify_url_name] = wishes.notify_url;
    }
    plan.wanted.removed.insert(wishes.unset.begin(), wishes.unset.end());
    if (!wishes.key_text.empty()) {
        const auto name = setting_for_key(node, members, wishes, plan);
        plan.wanted.files[name] = wishes.key_text;
        plan.sources[name] = wishes.key_file;
    }
    plan.local = node.propose_local(plan.wanted);
    for (const auto& name : plan.local.replaced) {
        if (!wishes.replaces && !plan.wanted.removed.contains(name)) {
            throw already_set("hot_backup." + name + " is already set to another value");
        }
    }
    plan.changes.insert(plan.local.runtime_changes.begin(), plan.local.runtime_changes.end());
}

bool stores_other_key(const SetupPlan& plan, const std::string& written_key) {
    const auto given = std::ranges::find_if(
        plan.wanted.files, [](const auto& file) { return is_key_setting(file.first); });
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
        const bool is_encrypted =
            plan.local.is_encrypted || (name == copy_key_name && plan.local.has_copy_key);
        if (is_key_setting(name) && !is_encrypted) {
            throw Error(ErrorCode::usage, pending + ", so backups would not be encrypted",
                        "Name that key with --key-file, or restart the node. Nothing was changed.");
        }
        if (is_key_setting(name) && stores_other_key(plan, survey.at("written_keys").at(name))) {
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
    const bool is_copy = message.contains(": copy_to: ");
    if (!is_copy && !message.contains(": repository: ")) {
        return error;
    }
    const auto& location = locations.at(is_copy ? "copy_to" : "repository");
    if (const auto reason = message.find(" need a key: "); reason != std::string::npos) {
        const auto length = message.find(". ", reason) - reason;
        return {error, "backups in " + location + message.substr(reason, length),
                encryption_hint(wishes)};
    }
    if (is_about_unencrypted_repository(error)) {
        return {error, location + " is an unencrypted repository, and cannot be encrypted in place",
                std::string("Name an empty location with ") +
                    (is_copy ? "--copy-to, and add --replace" : "--backup-to") +
                    ". The old backups stay where they are. " +
                    (wishes.recovery_file.empty()
                         ? ""
                         : "For a recovery file without a key, add --unencrypted. ") +
                    "Nothing was changed."};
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
        const bool is_misread = text.contains('#') || text.contains("$(");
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
                    "Add --yes to agree, or --no-continuous. Nothing was changed.");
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
    for (const auto& member : members) {
        require_choice_under_lock(plan, wishes, plan.applied_to(member), node.store_variables());
    }
    return complete_plan(node, std::move(members), std::move(plan), wishes, warn);
}

std::vector<MemberSettings> members_after(const SetupPlan& plan, NodeControl& node) {
    auto members = node.members();
    std::ranges::stable_partition(
        members, [&](const MemberSettings& member) { return member.node == node.name(); });
    for (auto& member : members) {
        member = plan.applied_to(member);
    }
    return members;
}

SetupPlan complete_plan(NodeControl& node, std::vector<MemberSettings> members, SetupPlan plan,
                        const SetupWishes& wishes, const SetupWarning& warn) {
    for (auto& member : members) {
        member = plan.applied_to(member);
    }
    choose_local_settings(node, members, wishes, plan);
    const bool ignores_choice = choose_unencrypted(members, wishes, plan);
    std::erase_if(plan.kept, [&](const auto& kept) { return plan.changes.contains(kept.first); });
    for (const auto& member : members) {
        check_member_machine(node, member, plan, warn);
    }
    for (const auto& member : members) {
        auto values = plan.changes;
        values["repository"] = member.repository;
        if (ignores_choice) {
            values["unencrypted"] = "false";
        }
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
