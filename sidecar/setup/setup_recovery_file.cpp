#include "sidecar/setup/setup_recovery_file.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/setup/setup_recovery.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

// In the settings, it stands for the path of a file that the plan has yet to store.
constexpr std::string_view planned_file = "planned:";

MemberSettings with_local_settings(MemberSettings member, const LocalSettings& wanted) {
    for (const auto& name : wanted.removed) {
        member.chosen.erase(name);
    }
    for (const auto& [name, value] : wanted.values) {
        member.chosen[name] = value;
    }
    for (const auto& [name, content] : wanted.files) {
        member.chosen[name] = std::string(planned_file) + name;
    }
    return member;
}

std::string content_on_node(NodeControl& node, const SetupPlan& plan, const std::string& path) {
    if (path.starts_with(planned_file)) {
        return plan.wanted.files.at(path.substr(planned_file.size()));
    }
    if (auto content = node.read_file(path)) {
        return std::move(*content);
    }
    throw Error(ErrorCode::failed,
                node.name() + " cannot read " + path + ", which belongs in the recovery file",
                "Make it readable for RabbitMQ's user. Nothing was changed.");
}

}  // namespace

std::optional<RecoveryFile> read_replaced_recovery_file(const std::string& path,
                                                        const DataIdentity& broker) {
    const auto directory = std::filesystem::absolute(path).parent_path();
    if (!own_access(directory).writable) {
        throw Error(ErrorCode::usage, "cannot write the recovery file " + path,
                    "Choose an existing directory that this user can write to.");
    }
    const auto status = posix_file_system().status(path);
    if (!status || (status->type == FileStatus::Type::file && status->size == 0)) {
        return std::nullopt;
    }
    const auto other_name = "Choose another name for the recovery file. Nothing was changed.";
    if (status->type != FileStatus::Type::file) {
        throw Error(ErrorCode::usage, path + " is not a regular file", other_name);
    }
    RecoveryFile file;
    try {
        file = read_recovery_file(path);
    } catch (const Error& error) {
        throw Error(error, error.what(), other_name);
    }
    if (file.broker != broker.id && !std::ranges::contains(broker.supersedes, file.broker)) {
        throw Error(ErrorCode::usage, path + " is the recovery file of another broker",
                    "To replace that broker, run `rabbitmq-hot-backup recover " + shell_word(path) +
                        "`. Otherwise choose another name. Nothing was changed.");
    }
    return file;
}

RecoveryFile describe_recovery(NodeControl& node, const SetupPlan& plan, bool reads_secrets) {
    const auto members = members_after(plan, node);
    const auto member = with_local_settings(members.front(), plan.wanted);
    const auto read = [&](const std::string& path) { return content_on_node(node, plan, path); };

    RecoveryFile file{node.identity().id, recovery_locations(members), {}, {}};
    SettingValues variables;
    for (const auto& setting : destination_settings(member, node.store_variables())) {
        if (reads_secrets || !setting.is_credentials()) {
            variables.emplace(setting.name, setting.value);
        }
    }
    file.settings = portable_storage_settings(variables, read);
    if (const auto key = recovery_key_file(member); !key.empty()) {
        file.key = reads_secrets ? key_to_text(key_from_text(read(key))) : "";
    }
    if (reads_secrets && member.chosen.contains(notify_url_name)) {
        file.settings.files[notify_url_name] =
            plan.wanted.files.contains(notify_url_name)
                ? plan.wanted.files.at(notify_url_name)
                : node.local_content(member.node, notify_url_name);
    }
    return file;
}

void write_recovery_file(const std::string& path, RecoveryFile file,
                         const std::optional<RecoveryFile>& replaced, const std::string& node) {
    if (replaced && replaced->key && replaced->key != file.key) {
        throw Error(ErrorCode::usage,
                    path + " has a key that the broker does not use, and older backups may need it",
                    "Choose another name for the recovery file. Nothing was changed.");
    }
    // The operator has added them, because the nodes use a role.
    if (replaced && replaced->destinations == file.destinations && !file.has_credentials()) {
        for (const auto& [name, content] : replaced->settings.files) {
            if (is_credentials_setting(name)) {
                file.settings.files[name] = content;
            }
        }
    }
    const auto written = posix_file_system().new_file(path, Writers::several);
    written->append(to_text(file, node));
    written->commit();
}

}  // namespace hot_backup
