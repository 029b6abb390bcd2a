#include "tests/transfer/random_traffic.hpp"

#include "tests/harness/administration.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <utility>

namespace transfer_tests {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using harness::AmqpField;
using harness::AmqpTable;

constexpr std::size_t most_consumers = 16;
constexpr std::int32_t most_dead_letters = 300;

bool has_retries_and_timeouts() {
    return harness::tested_version() >= hot_backup::RabbitmqVersion{4, 3, 0};
}

std::map<std::string, AmqpTable> queues_with_retries_and_timeouts() {
    const AmqpField single{"x-single-active-consumer", {true}};
    const AmqpField timeout{"x-consumer-timeout", {200}};
    const AmqpField grace{"x-consumer-disconnected-timeout", {200}};
    const auto retry = [](const std::string& type, std::int32_t least, std::int32_t most) {
        return AmqpTable{{"x-delayed-retry-type", {type}},
                         {"x-delayed-retry-min", {least}},
                         {"x-delayed-retry-max", {most}}};
    };
    return {{"q.retry", retry("all", 100, 1000)},
            {"q.retry.failed", retry("failed", 300, 1000)},
            {"q.retry.late", retry("returned", 3'600'000, 3'600'000)},
            {"q.timeout", {timeout}},
            {"q.timeout.single", {timeout, single}},
            {"q.grace", {grace}},
            {"q.grace.single", {grace, single}}};
}

// The first letter of a name is that of the queue's type.
std::map<std::string, AmqpTable> traffic_queues() {
    const auto target = [](const std::string& queue) {
        return AmqpField{"x-dead-letter-routing-key", {queue}};
    };
    const AmqpField dead_letters{"x-dead-letter-exchange", {""s}};
    const AmqpField at_least_once{"x-dead-letter-strategy", {"at-least-once"s}};
    const AmqpField reject{"x-overflow", {"reject-publish"s}};
    const AmqpField ttl{"x-message-ttl",
                        {static_cast<std::int32_t>(RandomTraffic::longest_ttl.count())}};
    const AmqpField bounded{"x-max-length", {most_dead_letters}};
    const AmqpField small_segments{"x-stream-max-segment-size-bytes", {20'000}};
    std::map<std::string, AmqpTable> queues{
        {"q.plain", {}},
        {"q.priority", {}},
        {"q.limit", {{"x-delivery-limit", {2}}, dead_letters, target("q.limit.dead")}},
        {"q.limit.dead", {bounded}},
        {"q.safe",
         {{"x-delivery-limit", {1}}, reject, at_least_once, dead_letters, target("q.safe.dead")}},
        {"q.safe.dead", {bounded}},
        {"q.stuck", {reject, at_least_once, dead_letters, target("missing")}},
        {"q.single", {{"x-single-active-consumer", {true}}, {"x-delivery-limit", {30}}}},
        {"q.ttl", {ttl}},
        {"q.length", {{"x-max-length", {30}}}},
        {"q.bytes", {{"x-max-length-bytes", {40'000}}}},
        {"q.policy", {}},
        {"q.reject", {{"x-max-length", {40}}, reject}},
        {"c.plain", {dead_letters, target("c.plain.dead")}},
        {"c.plain.dead", {bounded}},
        {"c.priority", {{"x-max-priority", {5}}}},
        {"c.ttl", {ttl}},
        {"c.length", {{"x-max-length", {30}}}},
        {"s.plain", {small_segments}},
        {"s.short", {small_segments, {"x-max-length-bytes", {60'000}}}}};
    if (harness::tested_version() >= hot_backup::RabbitmqVersion{4, 0, 0}) {
        queues["q.unlimited"] = {{"x-delivery-limit", {-1}}};
    }
    if (has_retries_and_timeouts()) {
        queues.merge(queues_with_retries_and_timeouts());
    }
    const bool has_version_1 = harness::tested_version() < hot_backup::RabbitmqVersion{4, 0, 0};
    for (auto& [name, arguments] : queues) {
        const auto type = name[0] == 'q' ? "quorum"s : name[0] == 'c' ? "classic"s : "stream"s;
        arguments.push_back({"x-queue-type", {type}});
        if (has_version_1 && type == "classic") {
            arguments.push_back({"x-queue-version", {2}});
        }
    }
    if (has_version_1) {
        queues["c.v1"] = {{"x-queue-version", {1}}};
        queues["c.v1.priority"] = {{"x-queue-version", {1}}, {"x-max-priority", {3}}};
    }
    return queues;
}

}  // namespace

RandomTraffic::RandomTraffic(const harness::Broker& broker, std::vector<std::uint16_t> ports,
                             std::uint32_t seed)
    : broker_(broker), ports_(std::move(ports)), random_(seed), publisher_(connect()) {
    declare_queues();
    alternate_consumers();
    drop_messages();
}

void RandomTraffic::declare_queues() {
    for (const auto& [name, arguments] : traffic_queues()) {
        connect()->declare_queue(name, {.arguments = arguments});
        const bool is_target = name.ends_with(".dead");
        upper_bounds_[name] = is_target ? most_dead_letters + 1 : 0;
        if (!is_target) {
            published_to_.push_back(name);
        }
        if (!is_target && name[0] != 's') {
            consumed_from_.push_back(name);
        }
    }
}

// Two consumers take turns and only one acknowledges, so the remaining messages show the order in
// which they were served. Random traffic rarely leaves that visible.
void RandomTraffic::alternate_consumers() {
    const std::string queue = "q.turns";
    constexpr std::uint16_t messages = 10;
    harness::AmqpClient publisher(ports_.front());
    harness::AmqpClient holding(ports_.front());
    harness::AmqpClient acknowledging(ports_.front());
    publisher.declare_queue(queue, of_type("quorum"));
    holding.consume(queue, messages / 2);
    acknowledging.consume(queue, messages / 2);
    for (int n = 0; n < messages; ++n) {
        publisher.publish("", queue, "turn " + std::to_string(n));
    }
    for (int n = 0; n < messages / 2; ++n) {
        acknowledging.acknowledge(acknowledging.next_delivery(2min).value().tag);
    }
    upper_bounds_[queue] = messages;
}

// Each limit, a policy and a purge act on a separate queue that is then left alone, so that no
// later consumer or snapshot hides the effect.
void RandomTraffic::drop_messages() {
    constexpr int messages = 3;
    harness::AmqpClient client(ports_.front());
    const auto create = [&](const std::string& queue, AmqpTable arguments) {
        arguments.push_back({"x-queue-type", {"quorum"s}});
        client.declare_queue(queue, {.arguments = arguments});
        for (int n = 0; n < messages; ++n) {
            client.publish("", queue, "dropped " + std::to_string(n));
        }
        upper_bounds_[queue] = messages;
    };
    create("q.expired", {{"x-message-ttl", {1}}});
    create("q.too_long", {{"x-max-length", {1}}});
    create("q.too_large", {{"x-max-length-bytes", {15}}});
    // A quorum queue starts rejecting only after it has exceeded its limit.
    create("q.overfull", {{"x-max-length", {messages - 1}}, {"x-overflow", {"reject-publish"s}}});
    create("q.capped", {});
    harness::set_policy(
        broker_,
        {.name = "capped", .pattern = "^q[.]capped$", .definition = R"({"max-length": 1})"});
    create("q.purged", {});
    client.purge_queue("q.purged");
    harness::wait_for("the messages to expire", 2min,
                      [&] { return count(broker_, "/", "q.expired") == 0; });
}

void RandomTraffic::step() {
    const auto action = below(100);
    if (action < 70) {
        const auto queue = one_of(published_to_);
        publish(queue, 1 + below(30));
        if (chance(60)) {
            await_confirms();
        }
    } else if (action < 72) {
        publisher_->abandon();
        publisher_ = connect();
        unconfirmed_ = 0;
    } else if (action < 73) {
        const auto queue = one_of(consumed_from_);
        connect()->purge_queue(queue);
    } else if (action < 78) {
        drain(one_of(consumed_from_));
    } else if (action < 80) {
        change_policy();
    } else if (action < 85 && has_retries_and_timeouts()) {
        lose_connection();
    } else if (consumers_.size() < most_consumers) {
        add_consumer(chance(15) ? "q.single" : one_of(consumed_from_));
    }
    for (auto& consumer : consumers_) {
        work(consumer);
    }
    consumers_.remove_if([](const Consumer& consumer) { return !consumer.client; });
}

void RandomTraffic::settle() {
    await_confirms();
    take_next_message("q.plain");
    auto& rejecting = take_next_message("q.stuck");
    rejecting.client->nack(rejecting.held.back(), false);
    rejecting.held.clear();
}

// Its priority is above that of all others.
RandomTraffic::Consumer& RandomTraffic::take_next_message(const std::string& queue) {
    auto& consumer = consumers_.emplace_back(Consumer{connect()});
    consumer.client->consume(queue, 3, {.arguments = {{"x-priority", {++top_priority_}}}});
    publish(queue, 5);
    await_confirms();
    consumer.held.push_back(consumer.client->next_delivery(2min).value().tag);
    return consumer;
}

void RandomTraffic::change_policy() {
    harness::set_policy(broker_,
                        {.name = "length",
                         .pattern = "^q[.]policy$",
                         .definition = R"({"max-length": )" + std::to_string(5 + below(60)) + "}"});
}

// Subscribes a consumer of a node that does not exist, which the queue then finds disconnected; or
// tells the queue that a live consumer is disconnected (twice, as after a leader change), or that
// its node is back.
void RandomTraffic::lose_connection() {
    const auto queue = one_of<std::string>({"q.grace", "q.grace.single"});
    const auto number = std::to_string(1 + below(30'000));
    const auto subscribe =
        "[rabbit_fifo:make_checkout("
        "    {<<\"gone\">>, binary_to_term(<<131, 88, 119, 14, \"gone@localhost\", " +
        number +
        ":32, 0:32, 1:32>>)}, {auto, {simple_prefetch, 3}},"
        "    #{ack => true, prefetch => 3, args => [], username => <<\"guest\">>})]";
    const auto commands = one_of<std::string>(
        {subscribe, subscribe,
         "[{down, element(1, C), noconnection} || C <- rabbit_amqqueue:consumers(Q)]",
         "[{down, element(1, C), noconnection} || C <- rabbit_amqqueue:consumers(Q), _ <- [1, 2]]",
         "[{nodeup, Node} || Node <- [node() | nodes()]]"});
    broker_.eval(
        "{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"" + queue +
            "\">>)), [ra:process_command(amqqueue:get_pid(Q), Command, 60000) || Command <- " +
            commands + "], ok.",
        2min);
}

void RandomTraffic::publish(const std::string& queue, std::size_t count) {
    for (std::size_t sent = 0; sent < count; ++sent) {
        harness::PublishOptions options;
        options.persistent = !chance(5);
        options.headers = {{"n", {static_cast<std::int32_t>(below(100))}}};
        if (queue.ends_with("priority")) {
            options.priority = static_cast<std::uint8_t>(below(10));
        }
        if (queue.ends_with("ttl") && chance(40)) {
            options.expiration = std::to_string(below(3000));
        }
        unconfirmed_ = publisher_->send("", queue, next_body(), options);
    }
    upper_bounds_[queue] += count;
}

void RandomTraffic::await_confirms() {
    while (unconfirmed_ != 0) {
        const auto event = publisher_->next_event(2min);
        if (std::get<harness::Confirm>(event.value()).number == unconfirmed_) {
            unconfirmed_ = 0;
        }
    }
}

void RandomTraffic::add_consumer(const std::string& queue) {
    const auto prefetch = one_of<std::uint16_t>({1, 2, 5, 20});
    const auto priority = one_of<std::int32_t>({0, 0, 0, 1, 5, -1});
    // A timeout after a cancellation closes the channel.
    consumers_.emplace_back(Consumer{connect(), !queue.starts_with("q.timeout")})
        .client->consume(queue, prefetch, {.arguments = {{"x-priority", {priority}}}});
}

void RandomTraffic::work(Consumer& consumer) {
    auto& [client, may_cancel, held] = consumer;
    while (const auto delivery = client->next_delivery(0ms)) {
        held.push_back(delivery->tag);
    }
    const auto action = below(100);
    if (action < 1) {
        if (chance(50)) {
            client->abandon();
        }
        client.reset();
    } else if (action < 2 && may_cancel) {
        client->cancel();
        may_cancel = false;
    } else if (action < 60 && !held.empty()) {
        const auto chosen = held.begin() + static_cast<std::ptrdiff_t>(below(held.size()));
        // RabbitMQ 3 returns more than 32 messages in the order of a hash, so the reader declines
        // the queue. Prefetch is no bound: 3.10 grants extra credit at the delivery limit.
        const bool multiple = action >= 40 && chance(20) && chosen - held.begin() < 32;
        if (action < 40) {
            client->acknowledge(*chosen);
        } else {
            client->nack(*chosen, action < 55, multiple);
        }
        held.erase(multiple ? held.begin() : chosen, chosen + 1);
    }
}

// Takes many messages at once, so that snapshots and compactions follow.
void RandomTraffic::drain(const std::string& queue) {
    const auto client = connect();
    client->consume(queue, 20);
    for (auto left = below(150); left > 0; --left) {
        const auto delivery = client->next_delivery(50ms);
        if (!delivery) {
            break;
        }
        client->acknowledge(delivery->tag);
    }
}

// Each is unique. From 4,096 bytes on a classic queue uses the shared message store.
std::string RandomTraffic::next_body() {
    std::string body = std::to_string(++bodies_) + ':';
    const auto size = one_of<std::size_t>({0, 10, 10, 100, 100, 100, 700, 3900, 4100, 7000});
    body.append(size, static_cast<char>('a' + below(26)));
    return body;
}

std::unique_ptr<harness::AmqpClient> RandomTraffic::connect() {
    return std::make_unique<harness::AmqpClient>(one_of(ports_), "/", "guest", "guest", true);
}

}  // namespace transfer_tests
