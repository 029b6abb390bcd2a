#include "sidecar/broker/node_control.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/term_json.hpp"
#include "sidecar/repository/format/node_state.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::milliseconds control_poll{200};
constexpr std::chrono::minutes control_timeout{2};

erlang::Map settings_term(const SettingValues& values) {
    erlang::Map map;
    for (const auto& [name, value] : values) {
        map.pairs.emplace_back(erlang::binary(name), erlang::binary(value));
    }
    return map;
}

erlang::Map local_changes_term(const LocalChanges& changes) {
    erlang::Map map;
    for (const auto& [name, content] : changes) {
        map.pairs.emplace_back(erlang::binary(name),
                               content ? erlang::binary(*content) : erlang::atom("null"));
    }
    return map;
}

// Missing required settings are what `setup` supplies.
void throw_setting_problems(const std::string& member, const Json& answer) {
    for (const auto& problem : answer.at("problems")) {
        if (problem.at("name") != "required_settings") {
            throw Error(ErrorCode::usage, member + ": " + problem.at("reason").get<std::string>(),
                        "Correct that, and try again. Nothing was changed.");
        }
    }
}

Error plugin_stopped(const std::string& node) {
    return {ErrorCode::failed,
            "RabbitMQ or the plugin was stopped on " + node + " before the work ended",
            "Start it, and repeat the command. If nobody stopped it, see the broker's log."};
}

Error round_failure(const MapFields& failure) {
    const auto step = failure.atom("step");
    const auto error = failure.object("error");
    return {ErrorCode::failed,
            "the " + (step == "round" ? step : step + " step") + " failed on " +
                failure.text("node") + ": " + error.text("message"),
            error.text("hint")};
}

}  // namespace

NodeControl::NodeControl(const erlang::NodeOptions& options) : NodeInquiry(options) {
    require_plugin();
    if (ask_plugin("is_standby").is_atom("true")) {
        throw Error(ErrorCode::failed, name() + " is a standby, which creates no backups",
                    "Run this command on the primary, or after the promotion.");
    }
}

erlang::Term NodeControl::call_on(const std::string& member, const char* request,
                                  RequestFields fields) try {
    return call_plugin_on(connection(), member, request, std::move(fields), control_timeout);
} catch (const PluginAbsent& error) {
    throw Error(error, error.what(),
                "The settings apply to all nodes, so start it with this version of the plugin "
                "first.");
}

std::vector<MemberSettings> NodeControl::members() {
    std::vector<MemberSettings> all;
    for (const auto& node : member_names()) {
        read_capabilities(all.emplace_back(member(node)));
    }
    return all;
}

MemberSettings NodeControl::member(const std::string& node) {
    MemberSettings member;
    member.node = node;
    const auto answer = json_of_term(call_on(member.node, "configuration"));
    throw_setting_problems(member.node, answer);
    for (const auto& setting : answer.at("settings")) {
        const auto& value = setting.at("value");
        const auto text = value.is_string() ? value.get<std::string>() : value.dump();
        if (setting.at("settable")) {
            member.settable.insert(setting.at("name"));
        }
        if (setting.at("name") == "repository") {
            member.repository = text;
            member.has_runtime_repository = setting.at("source") == "parameter";
        } else if (setting.at("source") != "default" && !value.is_null() && text != "none" &&
                   text != "0") {
            member.chosen[setting.at("name")] = text;
        }
    }
    return member;
}

DataIdentity NodeControl::identity() {
    const auto state = json_of_term(ask_plugin("node_state"));
    return parse_node_state(state.get<std::string>()).value_or(NodeState()).data;
}

std::string NodeControl::local_content(const std::string& member, const std::string& setting) {
    const auto answer = call_on(member, "local_content", {{"setting", erlang::binary(setting)}});
    return MapFields("local setting", make_map({{"content", granted(answer)}})).text("content");
}

std::optional<std::string> NodeControl::read_file(const std::string& path) {
    const auto answer = ask("prim_file", "read_file", {erlang::binary(path)});
    const auto* content = answer.element(1)->as<erlang::Binary>();
    return content != nullptr ? std::optional(content->bytes) : std::nullopt;
}

void NodeControl::leave_succession(const std::string& member, const std::string& location,
                                   const std::string& succession) {
    granted(call_on(
        member, "leave_succession",
        {{"location", erlang::binary(location)}, {"succession", erlang::binary(succession)}}));
}

void NodeControl::leave_move_note(const std::string& member, const std::string& location,
                                  const std::string& destination) {
    granted(call_on(
        member, "leave_move_note",
        {{"location", erlang::binary(location)}, {"destination", erlang::binary(destination)}}));
}

void NodeControl::renew_recovery() {
    for (const auto& member : member_names()) {
        granted(call_on(member, "renew_recovery"));
    }
}

void NodeControl::read_capabilities(MemberSettings& member) {
    const auto answer = json_of_term(call_on(member.node, "capabilities"));
    const auto version = RabbitmqVersion::of(answer.at("rabbitmq_version").get<std::string>());
    member.is_before_3_13 = version && *version < RabbitmqVersion{3, 13, 0};
    member.can_capture = answer.contains("undo_spool_limit");
    member.undo_spool_limit = answer.value("undo_spool_limit", std::uint64_t{0});
}

MemberLocalSettings NodeControl::local_settings_of(const std::string& member) {
    const auto names = json_of_term(call_on(member, "local_settings"));
    return {.configured = names.at("configured"),
            .stored = names.at("stored"),
            .required = names.at("required"),
            .required_by_files = names.at("required_by_files")};
}

LocalPlan NodeControl::propose_local(const LocalSettings& wanted) {
    LocalMembers all;
    for (const auto& member : member_names()) {
        all[member] = local_settings_of(member);
    }
    const auto read = std::bind_front(&NodeControl::local_content, this);
    auto plan = plan_local_settings(all, wanted, read);
    proposed_ = plan.by_member;
    for (const auto& [member, local] : all) {
        if (!local.stored.empty()) {
            proposed_.try_emplace(member);
        }
    }
    return plan;
}

void NodeControl::store_local(const std::string& copy_to) {
    for (const auto& [member, changes] : proposed_) {
        granted(call_on(
            member, "store_local",
            {{"local", local_changes_term(changes)}, {"copy_to", erlang::binary(copy_to)}}));
    }
    proposed_.clear();
}

RequestFields NodeControl::with_proposal(const std::string& member, RequestFields fields) const {
    if (const auto local = proposed_.find(member); local != proposed_.end()) {
        fields.emplace_back("local", local_changes_term(local->second));
    }
    return fields;
}

void NodeControl::test_settings(const std::string& member, const SettingValues& values) {
    const auto fields = with_proposal(member, {{"changes", settings_term(values)}});
    throw_setting_problems(member, json_of_term(granted(call_on(member, "test_settings", fields))));
}

void NodeControl::change_settings(const SettingValues& values, const std::string& user) {
    granted(ask_plugin("change_settings",
                       {{"changes", settings_term(values)}, {"user", erlang::binary(user)}},
                       control_timeout));
}

Json NodeControl::preview_retention(const std::string& member, const std::string& location,
                                    bool is_copy, const SettingValues& changes) {
    const RequestFields fields{{"location", erlang::binary(location)},
                               {"rules", erlang::atom(is_copy ? "copy_retention" : "retention")},
                               {"changes", settings_term(changes)}};
    const auto answer = call_on(member, "preview_retention", with_proposal(member, fields));
    return answer.is_atom("none") || is_refused_as(answer, "not_found")
               ? Json{{"kept", 0}, {"removed", Json::array()}}
               : json_of_term(granted(answer));
}

Json NodeControl::survey(const std::string& member, const std::vector<std::string>& locations) {
    erlang::List places;
    for (const auto& location : locations) {
        places.elements.push_back(erlang::binary(replace_invalid_utf8(location)));
    }
    const auto answer = call_on(member, "survey", {{"locations", places}});
    if (answer.is_atom("timeout")) {
        throw Error(ErrorCode::failed, member + " did not read its files within a minute",
                    "Check its mounts, and try again. Nothing was changed.");
    }
    return json_of_term(granted(answer));
}

std::vector<QueueName> NodeControl::queue_names() {
    const auto answer = ask("rabbit_amqqueue", "list_names");
    const auto* resources = answer.as<erlang::List>();
    if (resources == nullptr) {
        MapFields::throw_unexpected("answer", "list_names");
    }
    std::vector<QueueName> names;
    for (const auto& resource : resources->elements) {  // {resource, VHost, queue, Name}
        const auto text = [&](std::size_t index) {
            const auto* element = resource.element(index);
            const auto* binary = element != nullptr ? element->as<erlang::Binary>() : nullptr;
            return binary != nullptr ? binary->bytes : "";
        };
        names.push_back({text(1), text(3)});
    }
    return names;
}

erlang::Term NodeControl::ask_running(const char* request, RequestFields fields) try {
    return ask_plugin(request, std::move(fields), control_timeout);
} catch (const PluginAbsent&) {
    throw plugin_stopped(name());
}

erlang::Term NodeControl::start_when_idle(const char* request, const RequestFields& fields,
                                          const Waiting& waiting) {
    for (;; sleep_interruptibly(std::chrono::seconds(1))) {
        waiting();
        const auto answer = ask_running(request, fields);
        if (!is_refused_as(answer, "busy")) {
            return granted(answer);
        }
    }
}

CompletedRound NodeControl::run_round(const Waiting& waiting) {
    const auto id = start_when_idle("start_round", {{"actor", audit_actor()}}, waiting);
    auto answer = erlang::atom("running");
    while (answer.is_atom("running")) {
        waiting();
        sleep_interruptibly(control_poll);
        answer = ask_running("round_result", {{"id", id}});
    }
    const auto* map = answer.as<erlang::Map>();
    if (map == nullptr) {
        throw plugin_stopped(name());  // and started again, so it does not know the round
    }
    const MapFields result("result of the round", *map);
    if (const auto failures = result.maps("failures"); !failures.empty()) {
        throw round_failure(failures.front());
    }
    return {json_of_term(id).get<std::string>(), result.text("backup")};
}

void NodeControl::run_drill(const std::string& backup, const std::string& user,
                            const Waiting& waiting) {
    const auto id = start_when_idle(
        "start_drill", {{"backup", erlang::binary(backup)}, {"user", erlang::binary(user)}},
        waiting);
    for (;; sleep_interruptibly(control_poll)) {
        waiting();
        const auto answer = granted(ask_running("job", {{"id", id}}));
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
