#include "sidecar/setup/setup_encryption.hpp"

#include "sidecar/base/shell_word.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::string setting_on(const MemberSettings& member, const std::string& name) {
    const auto found = member.chosen.find(name);
    return found == member.chosen.end() ? "" : found->second;
}

// A bucket of the same name on another server is another location.
bool moves_location(const SetupPlan& plan, bool is_copy) {
    const auto names_its_server = [&](const std::string& name) {
        return name.starts_with("copy_to.") == is_copy &&
               (name.ends_with(".endpoint") || name.ends_with(".account"));
    };
    return plan.changes.contains(is_copy ? "copy_to" : "repository") ||
           std::ranges::any_of(plan.local.replaced, names_its_server);
}

}  // namespace

std::string existing_key_setting(const std::vector<MemberSettings>& members) {
    for (const std::string name : {local_key_name, copy_key_name}) {
        const auto has_it = [&](const MemberSettings& member) {
            const auto required = ',' + setting_on(member, "required_settings") + ',';
            return member.chosen.contains(name) || required.contains(',' + name + ',');
        };
        if (std::ranges::any_of(members, has_it)) {
            return name;
        }
    }
    return {};
}

bool choose_unencrypted(const std::vector<MemberSettings>& members, const SetupWishes& wishes,
                        SetupPlan& plan) {
    const std::string name = "unencrypted";
    const auto has_chosen = [&](const MemberSettings& member) {
        return setting_on(member, name) == "true";
    };
    if (wishes.unencrypted) {
        (std::ranges::all_of(members, has_chosen) ? plan.kept : plan.changes)[name] = "true";
        return false;
    }
    if (std::ranges::none_of(members, has_chosen)) {
        return false;
    }
    const bool moves_copy = moves_location(plan, true);
    const bool moves_repository = moves_location(plan, false);
    // The choice ends with the locations for which it was made.
    const bool keeps_copy = !moves_copy && !plan.value("copy_to").empty();
    const bool keeps_bucket = !moves_repository && store_kind(members.front().repository);
    const bool moves = moves_copy || moves_repository;
    if (moves && !keeps_copy && !keeps_bucket) {
        plan.changes[name] = "false";
    } else {
        plan.kept[name] = "true";
    }
    return moves;
}

std::string encryption_hint(const SetupWishes& wishes) {
    std::string command = "rabbitmq-hot-backup setup";
    const auto add_value = [&](const std::string& option, const std::string& value) {
        command += value.empty() ? "" : ' ' + option + ' ' + shell_word(value);
    };
    add_value("--copy-to", wishes.copy_to);
    add_value("--backup-to", wishes.repository);
    add_value("--endpoint", wishes.storage.endpoint);
    add_value("--region", wishes.storage.region);
    add_value("--account", wishes.storage.account);
    add_value("--ca-file", wishes.storage.ca_file);
    add_value("--credentials-file", wishes.storage.credentials_file);
    command += wishes.storage.credentials_from_environment ? " --credentials-from-env" : "";
    command += wishes.replaces ? " --replace" : "";
    return "To encrypt, run `" + command +
           " --recovery-file broker.recovery` with your other options, and keep that "
           "file. If you trust the storage, add --unencrypted instead. Nothing was changed.";
}

}  // namespace hot_backup
