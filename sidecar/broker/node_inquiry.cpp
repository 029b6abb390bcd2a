#include "sidecar/broker/node_inquiry.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds inquiry_timeout{15};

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

Timestamp time_of_event(const MapFields& event) {
    return Timestamp(std::chrono::milliseconds(event.integer("time")));
}

JobFailure job_failure_of(const MapFields& failure) {
    const auto error = failure.object("error");
    const auto cause = error.find("cause") != nullptr ? error.text("cause") : "";
    const bool had_obstacle = cause == "not_started" || cause == "no_space";
    const bool was_refused = failure.find("id") == nullptr;  // so it never became a job
    return {time_of_event(failure), error.text("message"), error.text("hint"),
            !had_obstacle && !was_refused};
}

void add_job_facts(const MapFields& metrics, PluginFacts& facts) {
    const auto unresolved = metrics.object("unresolved");
    for (const char* kind : {"backup", "verify", "drill", "prune", "copy"}) {
        if (unresolved.find(kind) != nullptr) {
            facts.failures[kind] = job_failure_of(unresolved.object(kind));
        }
    }
    if (metrics.find("last_drill") != nullptr) {
        const auto drill = metrics.object("last_drill");
        facts.drill = {drill.text("backup"), time_of_event(drill), drill.atom("state") == "done"};
    }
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

// Nothing if the log is off.
std::optional<SpoolStatus> spool_status_of(const erlang::Term& answer, const char* pattern_key) {
    if (answer.is_atom("off")) {
        return std::nullopt;
    }
    const auto map = map_of_answer(answer, "status");
    const MapFields fields("status of the spool", map);
    const auto* problem = fields.find("problem");
    return SpoolStatus{fields.text(pattern_key),
                       fields.count("spool_bytes"),
                       fields.count("max_spool"),
                       fields.atom("dropping") == "true",
                       problem != nullptr && problem->is_atom("none") ? "" : fields.text("problem"),
                       fields.atom("gap") != "none",
                       fields.count("dropped")};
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

erlang::NodeConnection& NodeInquiry::connection() {
    // A node drops a connection that answers no ticks, as while a large repository is read.
    const auto time = std::chrono::steady_clock::now();
    if (time - used_ > std::chrono::seconds(5)) {
        connection_ = std::make_unique<erlang::NodeConnection>(options_);
    }
    used_ = time;
    return *connection_;
}

erlang::Term NodeInquiry::ask_plugin(const std::string& module, const char* function,
                                     std::vector<erlang::Term> values,
                                     std::optional<std::chrono::milliseconds> timeout) {
    return call_plugin(connection(), "rabbit_hot_backup_" + module, function, std::move(values),
                       timeout.value_or(options_.timeout));
}

erlang::Term NodeInquiry::ask(const char* module, const char* function,
                              std::vector<erlang::Term> values) {
    return connection().call(module, function, std::move(values), inquiry_timeout);
}

erlang::Map NodeInquiry::plugin_status() {
    return map_of_answer(
        call_plugin(connection(), "rabbit_hot_backup", "status", {}, inquiry_timeout), "status");
}

bool NodeInquiry::runs_rabbitmq() {
    return ask("rabbit", "is_running").is_atom("true");
}

void NodeInquiry::require_plugin() {
    const auto jobs = call_plugin(connection(), "erlang", "whereis",
                                  {erlang::atom("rabbit_hot_backup_jobs")}, options_.timeout);
    if (jobs.is_atom("undefined")) {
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
    const auto answer =
        map_of_answer(ask_plugin("configuration", "look", {}, inquiry_timeout), "look");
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
    return ask_plugin("settings", "min_free_bytes", {erlang::integer(total)})
        .as_unsigned()
        .value_or(0);
}

std::optional<Error> NodeInquiry::background_error() {
    const auto status = plugin_status();
    const auto port = MapFields("status", status).object("port");
    if (port.atom("state") != "waiting" || port.find("error") == nullptr) {
        return std::nullopt;
    }
    return error_of(*status.find("port")->as<erlang::Map>(), "error");
}

std::vector<std::string> NodeInquiry::running_jobs() {
    const auto status = plugin_status();
    std::vector<std::string> kinds;
    for (const auto& job : MapFields("status", status).maps("jobs")) {
        kinds.push_back(job.atom("kind"));
    }
    return kinds;
}

PluginFacts NodeInquiry::plugin_facts() {
    PluginFacts facts;
    facts.spool = spool();
    facts.undo_spool = spool_status_of(ask_plugin("undo_log", "status"), "exclude");
    facts.limits = limits();
    const auto features = ask_plugin("features", "warnings");
    std::ranges::transform(elements_of_answer(features, "warnings"),
                           std::back_inserter(facts.features_off), binary_text);
    const auto retention = ask_plugin("settings", "retention");
    for (const auto& rule : elements_of_answer(retention, "retention")) {
        if (const auto* value = rule.element(1);
            value != nullptr && value->as<std::int64_t>() != nullptr) {
            facts.retention[erlang::to_string(*rule.element(0))] = *value->as<std::int64_t>();
        }
    }
    facts.recovery_warning = binary_text(ask_plugin("recovery", "warning"));
    facts.verifies = ask_plugin("settings", "verify_after_backup").is_atom("true");
    facts.includes_transient = ask_plugin("settings", "transient_messages").is_atom("true");
    const auto metrics = ask_plugin("monitor", "metrics");
    if (const auto* map = metrics.element(1); map != nullptr && map->as<erlang::Map>() != nullptr) {
        add_job_facts(MapFields("metrics", *map->as<erlang::Map>()), facts);
    }
    const auto notification = ask_plugin("notifier", "failure");
    if (const auto* failure = notification.as<erlang::Map>()) {
        facts.failures["notify"] = job_failure_of(MapFields("notification", *failure));
    }
    return facts;
}

Json NodeInquiry::as_json(const erlang::Term& term) {
    return Json::parse(binary_text(ask("rabbit_json", "encode", {term})), nullptr, false);
}

std::string NodeInquiry::review_recovery() {
    return binary_text(ask_plugin("recovery", "review", {}, std::chrono::minutes(1)));
}

Json NodeInquiry::protection() {
    return as_json(ask_plugin("protection", "report", {}, std::chrono::minutes(3)));
}

std::optional<std::string> NodeInquiry::check(std::optional<std::chrono::seconds> max_age) {
    const auto limit = max_age ? erlang::integer(static_cast<std::uint64_t>(max_age->count()))
                               : erlang::atom("null");
    const auto answer = ask_plugin("protection", "check", {limit}, std::chrono::minutes(12));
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
    return as_json(ask_plugin("protection", "member_reports", {}, std::chrono::minutes(3)));
}

std::vector<std::string> NodeInquiry::facts_of_peers() {
    const auto answer = ask_plugin("protection", "facts_of_peers");
    std::vector<std::string> facts;
    std::ranges::transform(elements_of_answer(answer, "facts_of_peers"), std::back_inserter(facts),
                           binary_text);
    return facts;
}

MemberSetup NodeInquiry::member_setup() {
    return {.node = name(),
            .has_classic_queues = ask_plugin("queue_compat", "has_local_classic").is_atom("true"),
            .schedule_needs_all_nodes =
                ask_plugin("settings", "schedules_cluster").is_atom("true") &&
                ask_plugin("settings", "schedule_allow_missing").is_atom("false")};
}

std::optional<SpoolStatus> NodeInquiry::spool() {
    return spool_status_of(ask_plugin("message_log", "status"), "pattern");
}

std::optional<NodeLimits> NodeInquiry::limits() {
    return parse_node_limits(binary_text(ask_plugin("compat", "limits")));
}

std::string NodeInquiry::text_setting(const char* name) {
    return binary_text(ask_plugin("settings", name));
}

StoreVariables NodeInquiry::store_variables() {
    StoreVariables variables;
    const auto answer = ask_plugin("store", "told");
    for (const auto& pair : elements_of_answer(answer, "told")) {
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
    const auto due = ask_plugin("protection", "due_after", {erlang::integer(after)}).as_unsigned();
    return due ? std::optional(Timestamp(std::chrono::seconds(*due))) : std::nullopt;
}

std::vector<SettingDifference> NodeInquiry::compare_settings(
    const std::vector<std::string>& names, const std::vector<std::string>& values,
    const std::vector<std::string>& term_files) {
    const auto answer = ask_plugin("file_settings", "compare",
                                   {binaries(names), binaries(values), binaries(term_files)});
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
    const auto answer = ask_plugin("prune_options", "configured", {}, std::chrono::minutes(10));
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
