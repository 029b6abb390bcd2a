#include "sidecar/broker/node_inquiry.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace hot_backup {
namespace {

// Positions in Erlang's record file_info.
constexpr std::size_t file_info_type = 2;
constexpr std::size_t file_info_access = 3;
constexpr std::size_t file_info_mode = 7;
constexpr std::size_t file_info_uid = 12;

// Of {ok, #file_info{}}; null for an error.
const erlang::Term* file_info_in(const erlang::Term& answer) {
    const auto* info = answer.element(1);
    return info != nullptr && info->element(file_info_uid) != nullptr ? info : nullptr;
}

}  // namespace

std::string EffectiveSettings::value(const std::string& name) const {
    const auto found = values.find(name);
    return found == values.end() || found->second == "none" ? "" : found->second;
}

FileAccess own_access(const Path& path) {
    const auto may = [&](int mode) {
        return ::faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0;
    };
    std::error_code error;
    return {may(F_OK), std::filesystem::is_regular_file(path, error), may(R_OK), may(W_OK),
            may(X_OK)};
}

erlang::Term NodeInquiry::ask(const char* module, const char* function,
                              std::vector<erlang::Term> values) {
    // A node drops a connection that answers no ticks, as while a large repository is read.
    const auto time = std::chrono::steady_clock::now();
    if (time - used_ > std::chrono::seconds(5)) {
        connection_ = std::make_unique<erlang::NodeConnection>(options_);
    }
    used_ = time;
    return connection_->call(module, function, std::move(values), std::chrono::seconds(15));
}

erlang::Map NodeInquiry::ask_map(const char* module, const char* function) {
    const auto answer = ask(module, function);
    if (const auto* map = answer.as<erlang::Map>()) {
        return *map;
    }
    MapFields::throw_unexpected("answer", function);
}

bool NodeInquiry::runs_rabbitmq() {
    return ask("rabbit", "is_running").is_atom("true");
}

bool NodeInquiry::runs_plugin() {
    return !ask("erlang", "whereis", {erlang::atom("rabbit_hot_backup_jobs")}).is_atom("undefined");
}

FileAccess NodeInquiry::access(const Path& path) {
    const auto file = ask("file", "read_file_info", {erlang::binary(path.native())});
    const auto* info = file_info_in(file);
    if (info == nullptr) {
        return {};
    }
    // The owner of a process's directory in /proc is its user.
    const auto process = ask("file", "read_file_info", {erlang::binary("/proc/self")});
    const auto* self = file_info_in(process);
    const bool is_owner =
        self != nullptr && *self->element(file_info_uid) == *info->element(file_info_uid);
    const auto mode = info->element(file_info_mode)->as_unsigned().value_or(0);
    const auto& rights = *info->element(file_info_access);
    return {true, info->element(file_info_type)->is_atom("regular"),
            rights.is_atom("read") || rights.is_atom("read_write"),
            rights.is_atom("write") || rights.is_atom("read_write"),
            (mode & (is_owner ? std::uint64_t{S_IXUSR} : std::uint64_t{S_IXGRP | S_IXOTH})) != 0};
}

std::string NodeInquiry::boot_path(const std::string& key) {
    const auto context = ask("rabbit_prelaunch", "get_context");
    const auto* map = context.as<erlang::Map>();
    const auto* value = map != nullptr ? map->find(key) : nullptr;
    if (value == nullptr || value->as<erlang::Atom>() != nullptr) {
        return {};
    }
    const auto text = ask("unicode", "characters_to_binary", {*value});
    return text.as<erlang::Binary>() != nullptr ? text.as<erlang::Binary>()->bytes : "";
}

EffectiveSettings NodeInquiry::settings() {
    const auto answer = ask_map("rabbit_hot_backup_configuration", "look");
    const MapFields fields("settings", answer);
    EffectiveSettings settings;
    for (const auto& setting : fields.maps("settings")) {
        const auto* value = setting.find("value");
        if (value != nullptr && value->as<erlang::Binary>() != nullptr) {
            settings.values[setting.text("name")] = setting.text("value");
        }
    }
    for (const auto& problem : fields.maps("problems")) {
        settings.problems.emplace_back(trimmed(problem.text("reason"), "."));
    }
    for (const auto& text : fields.object("next_runs").texts("schedule")) {
        if (const auto time = parse_timestamp(text)) {
            settings.next_backups.push_back(*time);
        }
    }
    return settings;
}

std::uint64_t NodeInquiry::min_free_bytes(std::uint64_t total) {
    return ask("rabbit_hot_backup_settings", "min_free_bytes", {erlang::integer(total)})
        .as_unsigned()
        .value_or(0);
}

std::optional<Error> NodeInquiry::background_error() {
    const auto status = ask_map("rabbit_hot_backup", "status");
    const auto port = MapFields("status", status).object("port");
    if (port.atom("state") != "waiting" || port.find("error") == nullptr) {
        return std::nullopt;
    }
    return error_of(*status.find("port")->as<erlang::Map>(), "error");
}

std::vector<std::string> NodeInquiry::running_jobs() {
    const auto status = ask_map("rabbit_hot_backup", "status");
    std::vector<std::string> kinds;
    for (const auto& job : MapFields("status", status).maps("jobs")) {
        kinds.push_back(job.atom("kind"));
    }
    return kinds;
}

std::optional<NodeLimits> ask_for_node_limits(const erlang::NodeOptions& node) {
    const auto answer =
        erlang::NodeConnection(node).rpc("rabbit_hot_backup_compat", "limits", {}, node.timeout);
    const auto* text = answer.as<erlang::Binary>();
    return text != nullptr ? parse_node_limits(text->bytes) : std::nullopt;
}

}  // namespace hot_backup
