#include "sidecar/standby/standby_state.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr int standby_state_version = 1;
constexpr std::array phase_names{"following", "stopped", "promoted"};

OrderedJson milliseconds_json(const std::optional<Timestamp>& time) {
    using std::chrono::milliseconds;
    return time ? OrderedJson(std::chrono::floor<milliseconds>(time->time_since_epoch()).count())
                : OrderedJson();
}

std::optional<Timestamp> time_of_json(const Json& milliseconds) {
    return milliseconds.is_null()
               ? std::nullopt
               : std::optional(
                     Timestamp(std::chrono::milliseconds(milliseconds.get<std::int64_t>())));
}

StandbyState::Phase phase_of(const std::string& name) {
    for (std::size_t number = 0; number < phase_names.size(); ++number) {
        if (name == phase_names.at(number)) {
            return static_cast<StandbyState::Phase>(number);
        }
    }
    throw std::invalid_argument("unknown state " + name);
}

// Names need not be UTF-8.
OrderedJson encode_queue_set(const std::set<QueueName>& queues) {
    auto json = OrderedJson::array();
    for (const auto& [vhost, name] : queues) {
        json.push_back(OrderedJson::array({to_base64(vhost), to_base64(name)}));
    }
    return json;
}

// Not an object, because RabbitMQ may turn an empty one into an array.
OrderedJson encode_pairs(const auto& map) {
    auto json = OrderedJson::array();
    for (const auto& [key, value] : map) {
        json.push_back(OrderedJson::array({key, value}));
    }
    return json;
}

std::set<QueueName> decode_queue_set(const Json& json) {
    std::set<QueueName> queues;
    for (const auto& queue : json) {
        queues.insert({from_base64(queue.at(0).get<std::string>()).value(),
                       from_base64(queue.at(1).get<std::string>()).value()});
    }
    return queues;
}

StandbyState read_standby_state(const Json& json) {
    if (json.at("version") != standby_state_version) {
        throw std::invalid_argument("it has version " + json.at("version").dump());
    }
    StandbyState state{
        .phase = phase_of(json.at("state")),
        .reason = json.at("reason"),
        .used_by_clients = json.at("used_by_clients"),
        .source = json.at("source"),
        .source_name = json.at("source_name"),
        .repository = json.at("repository"),
        .quorum = json.at("quorum"),
        .delay_ms = json.at("delay_ms"),
        .own = {json.at("own_users"), json.at("own_global_parameters"), json.at("own_vhosts")},
        .backup = json.at("backup"),
        .instant = time_of_json(json.at("instant_ms")),
        .applied = time_of_json(json.at("applied_ms")),
        .checked = time_of_json(json.at("checked_ms")),
        .applying = json.at("applying"),
        .boots = json.at("boots"),
        .queues = json.at("queues"),
        .messages = json.at("messages"),
        .held_back = json.at("held_back"),
        .behind = decode_queue_set(json.at("behind")),
        .problems = json.at("problems"),
        .omissions = json.value("omissions", std::vector<std::string>()),
        .exclusion = {json.value("excluded_queues", std::vector<std::string>()),
                      json.value("excluded_vhosts", std::vector<std::string>()),
                      json.value("only_vhosts", std::vector<std::string>()),
                      decode_queue_set(json.value("probe_queues", Json()))},
        .local_copy = json.value("local_copy", ""),
        .failure = json.value("failure", ""),
        .notices = json.value("notices", std::vector<std::string>()),
        .counts = json.value("counts", ""),
        .deferred = json.value("deferred", std::set<std::string>()),
        .deferred_messages = json.value("deferred_messages", std::uint64_t{0}),
        .delivery_rate = json.value("delivery_rate", std::uint64_t{0}),
        .recovery_file = json.value("recovery_file", "")};
    if (const auto provisional = json.value("provisional", Json()); provisional.is_object()) {
        state.provisional = {provisional.at("problem"), provisional.at("contents")};
    }
    for (const auto& timeline : json.value("timelines", Json())) {
        state.timelines.push_back({timeline.at(0), timeline.at(1), timeline.at(2)});
    }
    for (const auto& entry : json.value("returns", Json())) {
        state.returns[entry.at(0)] = entry.at(1);
    }
    for (const auto& entry : json.value("last_readable", Json())) {
        state.last_readable[entry.at(0)] = entry.at(1);
    }
    return state;
}

}  // namespace

bool StandbyState::is_deferred(const QueueName& queue) const {
    return deferred.contains(queue_token(queue));
}

void StandbyState::add_problem(std::string problem) {
    if (!std::ranges::contains(problems, problem)) {
        problems.push_back(std::move(problem));
    }
}

std::string queue_token(const QueueName& queue) {
    return checksum(queue.vhost + '\0' + queue.name).hex().substr(0, 14);
}

std::string_view name_of(StandbyState::Phase phase) {
    return phase_names.at(static_cast<std::size_t>(phase));
}

std::string to_text(const StandbyState& state) {
    auto timelines = OrderedJson::array();
    for (const auto& [name, since, last] : state.timelines) {
        timelines.push_back(OrderedJson::array({name, since, last}));
    }
    const OrderedJson json{
        {"version", standby_state_version},
        {"state", name_of(state.phase)},
        {"reason", state.reason},
        {"used_by_clients", state.used_by_clients},
        {"source", state.source},
        {"source_name", state.source_name},
        {"repository", state.repository},
        {"quorum", state.quorum},
        {"delay_ms", state.delay_ms},
        {"own_users", state.own.users},
        {"own_global_parameters", state.own.global_parameters},
        {"own_vhosts", state.own.vhosts},
        {"backup", state.backup},
        {"instant_ms", milliseconds_json(state.instant)},
        {"applied_ms", milliseconds_json(state.applied)},
        {"checked_ms", milliseconds_json(state.checked)},
        {"applying", state.applying},
        {"boots", state.boots},
        {"queues", state.queues},
        {"messages", state.messages},
        {"held_back", state.held_back},
        {"behind", encode_queue_set(state.behind)},
        {"problems", state.problems},
        {"omissions", state.omissions},
        {"excluded_queues", state.exclusion.queues},
        {"excluded_vhosts", state.exclusion.vhosts},
        {"only_vhosts", state.exclusion.only_vhosts},
        {"probe_queues", encode_queue_set(state.exclusion.probes)},
        {"timelines", std::move(timelines)},
        {"local_copy", state.local_copy},
        {"recovery_file", state.recovery_file},
        {"failure", state.failure},
        {"notices", state.notices},
        {"counts", state.counts},
        {"deferred", state.deferred},
        {"returns", encode_pairs(state.returns)},
        {"last_readable", encode_pairs(state.last_readable)},
        {"deferred_messages", state.deferred_messages},
        {"delivery_rate", state.delivery_rate},
        {"provisional", state.provisional ? OrderedJson{{"problem", state.provisional->problem},
                                                        {"contents", state.provisional->contents}}
                                          : OrderedJson(false)}};
    return json.dump(-1, ' ', false, OrderedJson::error_handler_t::replace);
}

StandbyState standby_state_of(std::string_view text) {
    try {
        return read_standby_state(Json::parse(text));
    } catch (const std::exception& error) {
        throw Error(ErrorCode::failed,
                    std::string("invalid global parameter hot_backup_standby: ") + error.what(),
                    "Use the version of rabbitmq-hot-backup that wrote it, or reset the broker.");
    }
}

}  // namespace hot_backup
