#include "sidecar/broker/node_inquiry.hpp"

#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/term_json.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds inquiry_timeout{15};
// The plugin waits ten seconds for a silent controller, and twice two for other members.
constexpr std::chrono::seconds evidence_timeout{18};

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

// Empty unless the term is a binary.
std::string binary_text(const erlang::Term& term) {
    const auto* text = term.as<erlang::Binary>();
    return text != nullptr ? text->bytes : "";
}

const std::vector<erlang::Term>& elements_of_answer(const erlang::Term& answer, const char* name) {
    if (const auto* list = answer.as<erlang::List>()) {
        return list->elements;
    }
    MapFields::throw_unexpected("answer", name);
}

erlang::Map map_of_answer(const erlang::Term& answer, const char* name) {
    if (const auto* map = answer.as<erlang::Map>()) {
        return *map;
    }
    MapFields::throw_unexpected("answer", name);
}

}  // namespace

FileAccess own_access(const Path& path) {
    const auto may = [&](int mode) {
        return ::faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0;
    };
    std::error_code error;
    return {may(F_OK), std::filesystem::is_regular_file(path, error), may(R_OK), may(W_OK),
            may(X_OK)};
}

erlang::NodeConnection& NodeInquiry::connection() {
    // A node drops a connection that answers no ticks, as while a large repository is read.
    const auto time = std::chrono::steady_clock::now();
    if (time - used_ > std::chrono::seconds(5)) {
        connection_ = std::make_unique<erlang::NodeConnection>(options_);
    }
    used_ = time;
    return *connection_;
}

erlang::Term NodeInquiry::ask_plugin(const char* request, RequestFields fields,
                                     std::optional<std::chrono::milliseconds> timeout) {
    return call_plugin(connection(), request, std::move(fields),
                       timeout.value_or(options_.timeout));
}

std::vector<std::string> NodeInquiry::member_names() {
    return json_of_term(ask_plugin("members_of_cluster"));
}

erlang::Term NodeInquiry::ask(const char* module, const char* function,
                              std::vector<erlang::Term> values) {
    return connection().call(module, function, std::move(values), inquiry_timeout);
}

bool NodeInquiry::runs_rabbitmq() {
    return ask("rabbit", "is_running").is_atom("true");
}

void NodeInquiry::require_plugin() {
    if (!ask_plugin("is_running").is_atom("true")) {
        throw plugin_not_running(name());
    }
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
    return binary_text(ask("unicode", "characters_to_binary", {*value}));
}

EffectiveSettings NodeInquiry::settings() {
    return read_configuration(ask_plugin("configuration", {}, inquiry_timeout));
}

NodeLocations NodeInquiry::locations() {
    const auto map = map_of_answer(ask_plugin("locations"), "locations");
    const MapFields fields("locations", map);
    return {fields.text("repository"), fields.text("copy_to"), fields.text("key_file")};
}

NodeStatus NodeInquiry::status() {
    const auto sections = erlang::list({erlang::atom("work")});
    return read_status(ask_plugin("status", {{"sections", sections}}, inquiry_timeout));
}

NodeEvidence NodeInquiry::evidence() {
    const auto sections = erlang::list({erlang::atom("work"), erlang::atom("evidence")});
    return read_evidence(ask_plugin("status", {{"sections", sections}}, evidence_timeout), name());
}

std::string NodeInquiry::finished_restore() {
    return binary_text(ask_plugin("finished_restore"));
}

std::string NodeInquiry::review_recovery() {
    return binary_text(ask_plugin("review_recovery", {}, std::chrono::minutes(1)));
}

Json NodeInquiry::protection() {
    return json_of_term(ask_plugin("protection", {}, std::chrono::minutes(3)));
}

std::optional<std::string> NodeInquiry::check(std::optional<std::chrono::seconds> max_age) {
    const auto limit = max_age ? erlang::integer(static_cast<std::uint64_t>(max_age->count()))
                               : erlang::atom("null");
    const auto answer = ask_plugin("self_check", {{"max_age", limit}}, std::chrono::minutes(12));
    if (answer.is_atom("timeout")) {
        throw Error(ErrorCode::failed,
                    name() + " did not finish the test of its storage within ten minutes",
                    "Check its disks and its network.");
    }
    if (answer.is_atom("left_to_caller")) {
        return std::nullopt;
    }
    return binary_text(granted(answer));
}

Json NodeInquiry::member_reports() {
    return json_of_term(ask_plugin("member_reports", {}, std::chrono::minutes(3)));
}

std::optional<NodeLimits> NodeInquiry::limits() {
    return parse_node_limits(binary_text(ask_plugin("limits")));
}

StoreVariables NodeInquiry::store_variables() {
    StoreVariables variables;
    const auto answer = ask_plugin("store_variables");
    for (const auto& pair : elements_of_answer(answer, "store_variables")) {
        if (const auto* value = pair.element(1);
            value != nullptr && value->as<erlang::Binary>() != nullptr) {
            variables[binary_text(*pair.element(0))] = binary_text(*value);
        }
    }
    return variables;
}

std::optional<Timestamp> NodeInquiry::due_after(Timestamp time) {
    const auto after =
        static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::seconds(1));
    const auto due = ask_plugin("due_after", {{"time", erlang::integer(after)}}).as_unsigned();
    return due ? std::optional(Timestamp(std::chrono::seconds(*due))) : std::nullopt;
}

std::vector<SettingDifference> NodeInquiry::compare_settings(
    const std::vector<std::string>& names, const std::vector<std::string>& values,
    const std::vector<std::string>& term_files) {
    const auto answer = ask_plugin("compare_settings", {{"names", binaries(names)},
                                                        {"values", binaries(values)},
                                                        {"term_files", binaries(term_files)}});
    const auto map = map_of_answer(answer, "compare");
    std::vector<SettingDifference> all;
    for (const auto& fields : MapFields("settings", map).maps("differences")) {
        all.push_back({fields.text("name"), fields.atom("kind")});
        if (auto& last = all.back(); last.kind != "invalid" && last.kind != "needs_restart") {
            last.written = fields.text("written");
            last.running = fields.text("running");
            last.is_loaded = last.kind == "overridden" && fields.atom("is_loaded") == "true";
        }
    }
    return all;
}

NodeRetention NodeInquiry::retention() {
    const auto answer = ask_plugin("retention", {}, std::chrono::minutes(10));
    const auto map = map_of_answer(answer, "configured");
    const MapFields fields("retention", map);
    if (fields.find("obstacle") != nullptr) {
        throw Error(ErrorCode::failed,
                    options_.node + " applies no retention: " + fields.text("obstacle"),
                    "See `rabbitmq-hot-backup check`. Nothing was deleted.");
    }
    return {fields.texts("options"),
            fields.find("tz") ? std::optional(fields.text("tz")) : std::nullopt};
}

}  // namespace hot_backup
