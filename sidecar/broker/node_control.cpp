#include "sidecar/broker/node_control.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/broker/fields.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::milliseconds control_poll{200};

// The error map of {error, Map}; null for any other answer.
const erlang::Map* refusal_in(const erlang::Term& answer) {
    return answer.element(1) != nullptr && answer.element(0)->is_atom("error")
               ? answer.element(1)->as<erlang::Map>()
               : nullptr;
}

bool is_refused_as(const erlang::Term& answer, std::string_view code) {
    const auto* error = refusal_in(answer);
    return error != nullptr && MapFields("error", *error).atom("code") == code;
}

// The value of {ok, Value}.
erlang::Term granted(const erlang::Term& answer) {
    if (const auto* error = refusal_in(answer)) {
        throw error_of(make_map({{"error", *error}}), "error");
    }
    return answer.element(1) != nullptr ? *answer.element(1) : answer;
}

erlang::Map settings_term(const SettingValues& values) {
    erlang::Map map;
    for (const auto& [name, value] : values) {
        map.pairs.emplace_back(erlang::binary(name), erlang::binary(value));
    }
    return map;
}

void throw_setting_problems(const std::string& member, const Json& answer) {
    if (const auto& problems = answer.at("problems"); !problems.empty()) {
        throw Error(ErrorCode::usage,
                    member + ": " + problems.front().at("reason").get<std::string>(),
                    "Correct that, and try again. Nothing was changed.");
    }
}

}  // namespace

NodeControl::NodeControl(const erlang::NodeOptions& options) : NodeInquiry(options) {
    if (ask_plugin("schedule", "is_busy").as<erlang::Atom>() == nullptr) {
        throw Error(ErrorCode::unreachable,
                    "the plugin on " + name() + " is not running, or is older than 1.2.0",
                    "Install this version, and run `rabbitmq-plugins enable rabbitmq_hot_backup`.");
    }
    if (ask_plugin("standby_state", "is_standby").is_atom("true")) {
        throw Error(ErrorCode::failed, name() + " is a standby, which creates no backups",
                    "Run this command on the primary, or after the promotion.");
    }
}

erlang::Term NodeControl::call_on(const std::string& member, const std::string& module,
                                  const char* function, std::vector<erlang::Term> values) {
    auto answer =
        connection().rpc("rpc", "call",
                         {erlang::atom(member), erlang::atom("rabbit_hot_backup_" + module),
                          erlang::atom(function), erlang::list(std::move(values))},
                         std::chrono::minutes(2));
    if (answer.element(0) != nullptr && answer.element(0)->is_atom("badrpc")) {
        throw Error(
            ErrorCode::unreachable, member + " is down, or does not run plugin 1.2.0 or later",
            "The settings apply to all nodes, so start or upgrade it first. Nothing was changed.");
    }
    return answer;
}

std::vector<MemberSettings> NodeControl::members() {
    std::vector<MemberSettings> all;
    for (const auto& node : as_json(ask("rabbit_hot_backup_compat", "members"))) {
        auto& member = all.emplace_back();
        member.node = node;
        const auto answer = as_json(call_on(member.node, "configuration", "look"));
        throw_setting_problems(member.node, answer);
        for (const auto& setting : answer.at("settings")) {
            const auto& value = setting.at("value");
            const auto text = value.is_string() ? value.get<std::string>() : value.dump();
            if (setting.at("name") == "repository") {
                member.repository = text;
            } else if (setting.at("source") != "default" && !value.is_null() && text != "none" &&
                       text != "0") {
                member.chosen[setting.at("name")] = text;
            }
        }
        member.knows_undo_log = std::ranges::any_of(answer.at("settings"), [](const Json& setting) {
            return setting.at("name") == "undo_log";
        });
        read_capabilities(member);
    }
    return all;
}

void NodeControl::read_capabilities(MemberSettings& member) {
    const auto version = RabbitmqVersion::of(
        as_json(call_on(member.node, "compat", "rabbitmq_version")).get<std::string>());
    member.is_before_3_13 = version && *version < RabbitmqVersion{3, 13, 0};
    member.can_capture = call_on(member.node, "log_compat", "unsupported").is_atom("none");
    if (!member.can_capture || !member.knows_undo_log) {
        return;
    }
    const auto headroom = call_on(member.node, "log_compat", "disk_headroom");
    if (!headroom.is_atom("unknown")) {
        member.disk_headroom = headroom.as_unsigned().value_or(0);  // negative during an alarm
    }
    const auto status = call_on(member.node, "message_log", "undo_status");
    if (const auto* spool = status.as<erlang::Map>()) {
        member.undo_spool_bytes = MapFields("status of the undo log", *spool).count("spool_bytes");
    }
}

void NodeControl::test_settings(const std::string& member, const SettingValues& values) {
    throw_setting_problems(member, as_json(call_on(member, "configuration", "check",
                                                   {settings_term(values), erlang::atom("true")})));
}

void NodeControl::change_settings(const SettingValues& values, const std::string& user) {
    granted(ask("rabbit_hot_backup", "change_settings",
                {settings_term(values), erlang::map({{"user", erlang::binary(user)}})}));
}

Json NodeControl::preview_retention(const std::string& member, const std::string& location,
                                    bool is_copy, const SettingValues& changes) {
    const auto answer =
        call_on(member, "prune_options", "preview",
                {erlang::binary(location), erlang::atom(is_copy ? "copy_retention" : "retention"),
                 settings_term(changes)});
    return answer.is_atom("none") || is_refused_as(answer, "not_found")
               ? Json{{"kept", 0}, {"removed", Json::array()}}
               : as_json(granted(answer));
}

erlang::Term NodeControl::start_when_idle(const char* module, const char* function,
                                          const std::vector<erlang::Term>& values) {
    for (;; sleep_interruptibly(std::chrono::seconds(1))) {
        if (const auto answer = ask(module, function, values); !is_refused_as(answer, "busy")) {
            return granted(answer);
        }
    }
}

bool NodeControl::is_any_member_busy() {
    const auto answer = ask("rpc", "multicall",
                            {erlang::atom("rabbit_hot_backup_schedule"), erlang::atom("is_busy"),
                             erlang::list({}), erlang::integer(10'000)});
    const auto* answers =
        answer.element(0) != nullptr ? answer.element(0)->as<erlang::List>() : nullptr;
    return answers != nullptr && std::ranges::count(answers->elements, erlang::atom("true")) > 0;
}

bool NodeControl::has_round_since(Timestamp start) {
    const auto last =
        protection().at(settings().value("copy_to").empty() ? "last_backup" : "last_copy");
    // The time of a copy may be that of its ID.
    return last.is_object() && parse_timestamp(last.at("time").get<std::string>()) >=
                                   std::chrono::floor<std::chrono::milliseconds>(start);
}

void NodeControl::throw_if_failed_since(Timestamp start) {
    for (const auto& [kind, failure] : plugin_facts().failures) {
        if (failure.time >= start && kind != "notify" && kind != "drill") {
            throw Error(ErrorCode::failed, "the " + kind + " step failed: " + failure.message,
                        failure.hint);
        }
    }
}

void NodeControl::run_round() {
    const Timestamp start(std::chrono::milliseconds(
        ask("os", "system_time", {erlang::atom("millisecond")}).as_unsigned().value_or(0)));
    start_when_idle("rabbit_hot_backup_schedule", "run_now", {});
    // With a frequent schedule, the node may never be idle.
    const bool is_frequent = ask_plugin("settings", "is_frequent").is_atom("true");
    while (is_any_member_busy() && !(is_frequent && has_round_since(start))) {
        sleep_interruptibly(is_frequent ? 5 * control_poll : control_poll);
        throw_if_failed_since(start);
    }
    const bool is_done = has_round_since(start);
    // Waits until the monitor has handled the failures that were sent to it.
    ask("sys", "statistics", {erlang::atom("rabbit_hot_backup_monitor"), erlang::atom("get")});
    throw_if_failed_since(start);
    if (!is_done) {
        throw Error(ErrorCode::failed, "the round ended without a usable backup or copy",
                    "It may have been cancelled. See `rabbitmq-hot-backup check`.");
    }
}

void NodeControl::run_drill(const std::string& backup, const std::string& user) {
    const auto id =
        start_when_idle("rabbit_hot_backup", "start_drill",
                        {erlang::binary(backup), erlang::map({{"user", erlang::binary(user)}})});
    for (;; sleep_interruptibly(control_poll)) {
        const auto answer = granted(ask("rabbit_hot_backup", "job", {id}));
        const auto* job = answer.as<erlang::Map>();
        const auto state = job != nullptr ? MapFields("job", *job).atom("state") : "cancelled";
        if (state == "done") {
            return;
        }
        if (job != nullptr && state == "failed") {
            throw error_of(*job, "error");
        }
        if (state == "cancelled") {
            throw Error(ErrorCode::failed, "the restore drill was cancelled",
                        "Run `rabbitmqctl verify_hot_backup --boot`.");
        }
    }
}

}  // namespace hot_backup
