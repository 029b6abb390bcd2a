#include "tests/exactness/contents.hpp"

#include "sidecar/base/error.hpp"
#include "tests/exactness/message.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/wait.hpp"

#include <algorithm>

namespace exactness {

using harness::AmqpClient;
using hot_backup::Error;
using hot_backup::ErrorCode;
using namespace std::chrono_literals;

namespace {

const std::string last_message = "the last message";

// A quorum queue knows the consumers of the node's former life, and gets their messages back when
// it has noticed that they are gone. It also forwards the dead letters that wait in it.
void wait_for_returns(const harness::Broker& broker, const QueueName& queue) {
    const std::string none_is_out =
        harness::lookup_queue(queue.vhost, queue.name) +
        "Count = fun(Query) -> {ok, N, _} = ra:consistent_query(amqqueue:get_pid(Q),"
        " {rabbit_fifo, Query, []}), N end,"
        " Count(query_messages_ready) =:= Count(query_messages_total).";
    harness::wait_for("the return of unacknowledged messages",
                      [&] { return broker.eval(none_is_out).is_atom("true"); });
}

// What is published now, with the lowest priority, comes out last: so the end of a queue is known
// without waiting for what may not come.
std::vector<std::optional<std::uint64_t>> take_all(const harness::Broker& broker,
                                                   const QueueName& queue, bool is_stream) {
    AmqpClient client(broker.amqp_port(), queue.vhost);
    // In an image that is not exact a queue may crash again and again, and confirm nothing.
    client.set_patience(30s);
    client.publish("", queue.name, last_message);
    if (is_stream) {
        harness::await_stream_replica(broker, queue.vhost, queue.name);
        client.consume(queue.name, 1000,
                       {.arguments = {{"x-stream-offset", {std::string("first")}}}});
    } else {
        client.consume(queue.name, 0, {.acknowledge = false});
    }
    std::vector<std::optional<std::uint64_t>> messages;
    for (;;) {
        const auto delivery = client.next_delivery(30s);
        if (!delivery) {
            throw Error(ErrorCode::failed, to_string(queue) + " does not give its messages");
        }
        if (is_stream) {
            client.acknowledge(delivery->tag);
        }
        if (delivery->body == last_message) {
            return messages;
        }
        messages.push_back(id_of(delivery->body));
    }
}

// What the broker itself says about why it did not give them.
std::string last_crash(const harness::Broker& broker) {
    // A channel's crash reaches the client before it reaches the log.
    broker.eval("[catch rabbit_logger_std_h:filesync(Id) || Id <- logger:get_handler_ids()].");
    const std::string log = broker.log();
    const auto crash = log.rfind("crasher:");
    return ": " + (crash == std::string::npos ? broker.end_of_log() : log.substr(crash, 3000));
}

}  // namespace

Contents take_contents(const harness::Broker& broker, const nlohmann::json& definitions) {
    Contents contents;
    // Sources of dead letters come before their targets.
    auto queues = definitions.at("queues").get<std::vector<nlohmann::json>>();
    std::ranges::stable_partition(queues, [](const nlohmann::json& queue) {
        return queue.at("arguments").contains("x-dead-letter-exchange");
    });
    for (const nlohmann::json& queue : queues) {
        const QueueName name{queue.at("vhost"), queue.at("name")};
        const std::string type = queue.at("arguments").value("x-queue-type", "classic");
        try {
            if (type == "quorum") {
                wait_for_returns(broker, name);
            }
            contents.messages.emplace(name, take_all(broker, name, type == "stream"));
        } catch (const Error& error) {
            contents.unavailable.push_back(to_string(name) + ": " + error.what() +
                                           last_crash(broker));
        }
    }
    return contents;
}

}  // namespace exactness
