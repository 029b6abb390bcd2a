#include "sidecar/standby/standby_operations.hpp"

#include "sidecar/broker/fields.hpp"

namespace hot_backup {
namespace {

constexpr std::chrono::minutes standby_answer_time{3};

erlang::Term boolean_term(bool value) {
    return erlang::atom(value ? "true" : "false");
}

StandbyView standby_view_of(const erlang::Map& result) {
    const MapFields fields("answer to standby_look", result);
    const auto state = fields.text("state");
    StandbyView view{state.empty() ? std::nullopt : std::optional(standby_state_of(state)),
                     fields.text("identity"), fields.atom("locked") == "true",
                     fields.find("alarms") != nullptr};
    if (view.is_active) {
        view.alarms = fields.texts("alarms");
    }
    if (fields.find("error") != nullptr) {
        view.error = error_of(result, "error");
    }
    return view;
}

}  // namespace

StandbyView look_at_standby(Broker& standby) {
    return standby_view_of(standby.call("standby_look", make_map({}), standby_answer_time));
}

std::optional<StandbyView> find_active_standby(Broker& broker) {
    const auto result = broker.call("standby_look", make_map({}), standby_answer_time);
    return result.find("alarms") == nullptr ? std::nullopt : std::optional(standby_view_of(result));
}

StandbyActivity activity_on_standby(Broker& standby) {
    const auto result = standby.call("standby_activity", make_map({}), standby_answer_time);
    const MapFields fields("answer to standby_activity", result);
    StandbyActivity activity{fields.text("activity"), fields.text("boots")};
    for (const auto& queue : fields.maps("queues")) {
        activity.queues.push_back({queue.text("vhost"), queue.text("name")});
    }
    return activity;
}

void lock_standby(Broker& standby, bool preempt) {
    standby.call("standby_lock", make_map({{"preempt", boolean_term(preempt)}}),
                 standby_answer_time);
}

void write_standby_state(Broker& standby, const StandbyState& state, bool reset_activity) {
    standby.call("standby_write",
                 make_map({{"state", erlang::binary(to_text(state))},
                           {"reset_activity", boolean_term(reset_activity)}}),
                 standby_answer_time);
}

std::vector<std::optional<std::uint64_t>> count_standby_queues(
    Broker& standby, const std::vector<QueueName>& queues) {
    constexpr std::size_t at_once = 500;
    std::vector<std::optional<std::uint64_t>> counts;
    for (std::size_t begin = 0; begin < queues.size(); begin += at_once) {
        std::vector<erlang::Term> names;
        for (auto n = begin; n < std::min(begin + at_once, queues.size()); ++n) {
            names.push_back(
                erlang::tuple({erlang::binary(queues[n].vhost), erlang::binary(queues[n].name)}));
        }
        const auto result =
            standby.call("standby_count", make_map({{"queues", erlang::list(std::move(names))}}),
                         standby_answer_time);
        const MapFields fields("answer to standby_count", result);
        for (const auto& count : fields.list("counts")) {
            counts.push_back(count.as_unsigned());
        }
    }
    return counts;
}

void purge_standby_queue(Broker& standby, const QueueName& queue) {
    standby.call(
        "standby_purge",
        make_map({{"vhost", erlang::binary(queue.vhost)}, {"queue", erlang::binary(queue.name)}}),
        standby_answer_time);
}

void requeue_held_messages(Broker& standby, const QueueName& queue) {
    standby.call("standby_take",
                 make_map({{"vhost", erlang::binary(queue.vhost)},
                           {"queue", erlang::binary(queue.name)},
                           {"requeue", boolean_term(true)},
                           {"count", erlang::integer(0)},
                           {"held", erlang::integer(0)}}),
                 standby_answer_time);
}

}  // namespace hot_backup
