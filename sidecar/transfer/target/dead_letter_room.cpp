#include "sidecar/transfer/target/dead_letter_room.hpp"

#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/transfer/target/live_routes.hpp"

namespace hot_backup {

QueueSettings DeadLetterRoom::settings_of(const QueueName& queue) {
    if (!vhosts_.contains(queue.vhost)) {
        auto definitions = target_.read_definitions({{queue.vhost}}, {}, {});
        QueuePolicies policies(definitions);
        vhosts_[queue.vhost] = {std::move(definitions), std::move(policies)};
    }
    const auto& vhost = vhosts_.at(queue.vhost);
    const auto found = vhost.definitions.find(queue_key(queue));
    return found == vhost.definitions.end() ? QueueSettings()
                                            : vhost.policies.settings_of(queue, found->second);
}

void DeadLetterRoom::begin(const QueueName& queue, const QueueSettings& settings) {
    vhost_ = queue.vhost;
    source_ = settings;
    routes_.clear();
    rooms_.clear();
    routing_error_.clear();
}

std::vector<std::string> DeadLetterRoom::targets_of(const Message& message) try {
    constexpr std::size_t most_routes = 100'000;
    const auto key = source_.dead_letter_key.value_or(message.routing_key);
    const auto route = [&](const std::string& properties) {
        return find_routes(*target_.plugin(), vhost_,
                           {{source_.dead_letter_exchange, key, properties}})
            .queues.at(0);
    };
    if (routes_.size() == most_routes) {
        routes_.clear();
    }
    if (!routes_.contains(key)) {
        routes_.emplace(key, route(BasicProperties().encode()));
    }
    return routes_.at(key).empty() ? route(message.properties) : routes_.at(key);
} catch (const Error& error) {
    if (error.code() == ErrorCode::interrupted || error.code() == ErrorCode::unreachable) {
        throw;
    }
    routing_error_ = std::string("their route is unknown: ") + error.what();
    return {};
}

DeadLetterRoom::Room& DeadLetterRoom::room_in(const std::string& queue) {
    const auto [entry, is_new] = rooms_.try_emplace(queue);
    if (!is_new) {
        return entry->second;
    }
    if (const auto live = target_.look_at_queues({{vhost_, queue}}).at(0)) {
        const auto rejecting = settings_of({vhost_, queue}).rejecting_limits;
        const auto left = [&](std::optional<std::uint64_t> DropLimits::*limit, std::uint64_t used) {
            const auto most =
                (live->limits.*limit).value_or((rejecting.*limit).value_or(UINT64_MAX));
            return live->is_stream ? UINT64_MAX : most - std::min(most, used);
        };
        entry->second = {left(&DropLimits::max_length, live->messages),
                         left(&DropLimits::max_length_bytes, live->bytes)};
    }
    return entry->second;
}

DeadLetterRoom::Verdict DeadLetterRoom::reserve(const Message& message) {
    const auto targets = routing_error_.empty() ? targets_of(message) : std::vector<std::string>();
    if (targets.empty()) {
        return {!routing_error_.empty(), routing_error_};
    }
    for (const auto& queue : targets) {
        if (const auto& room = room_in(queue); room.messages == 0 || room.bytes < message.size()) {
            return {true, "their dead letter target, queue " + queue + ", is full or down"};
        }
    }
    for (const auto& queue : targets) {
        --room_in(queue).messages;
        room_in(queue).bytes -= message.size();
    }
    return {};
}

}  // namespace hot_backup
