#include "sidecar/transfer/restore/amqp_limitations.hpp"

#include "sidecar/transfer/restore/delayed_messages.hpp"

#include <algorithm>

namespace hot_backup {

std::vector<TransferLimitation> amqp_message_limitations() {
    return {{"routing",
             "the original exchange and routing key: consumers see the default exchange and the "
             "queue's name"},
            {"protocol_fields",
             "fields that only AMQP 1.0, MQTT or the stream protocol has: messages arrive as AMQP "
             "0-9-1"},
            {"properties",
             "the headers CC and BCC, and a user_id that the broker refuses from this user: they "
             "become headers named x-original-*"},
            {"times", "the time when the broker received a message: its TTL starts again"}};
}

void limit_to_amqp(TransferPlan& plan, bool keeps_deadlines, bool keeps_routing_keys) {
    plan.limitations = amqp_message_limitations();
    for (auto& queue : plan.queues) {
        queue.keeps_routing_keys = keeps_routing_keys;
    }
    if (keeps_routing_keys) {
        plan.limitations.front().what =
            "the original exchange: consumers see a temporary one, or the default exchange";
    } else if (std::ranges::any_of(plan.queues, &PlannedQueue::needs_routing_keys)) {
        plan.limitations.front().what +=
            ". In queues that dead-letter by routing key, they see the key and a temporary "
            "exchange";
    }
    if (keeps_deadlines) {
        plan.limitations.back().what = "the time when the broker received a message";
    }
    plan.limitations.push_back(
        {"policies", "policies, and the settings, limits and permissions of vhosts"});
    if (std::ranges::contains(plan.queues, QueueType::stream, &PlannedQueue::type)) {
        plan.limitations.push_back(
            {"streams",
             "offsets and times of stream messages, consumers' stored offsets and publishers' "
             "deduplication sequences"});
    }
    const auto& findings = plan.difference.findings;
    if (std::ranges::any_of(findings, [](const auto& one) { return one.kind == "binding"; })) {
        plan.limitations.push_back({"exchange_state",
                                    "plugin state of exchanges, such as a consistent hash "
                                    "ring or recent history"});
    }
    for (const auto& delayed : plan.delayed) {
        if (delayed.messages != 0) {
            plan.limitations.push_back(
                {"delayed", "the delayed messages in " + describe_exchange(delayed.exchange.to) +
                                (delayed.messages ? " (" + std::to_string(*delayed.messages) + ")"
                                                  : ", if there are any")});
        }
    }
    plan.delayed.clear();
}

}  // namespace hot_backup
