#include "tests/replay/logged_queue.hpp"

#include "tests/harness/live_queues.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <span>
#include <sstream>

namespace replay_tests {
namespace {

using hot_backup::now;

std::vector<Interval> gaps_in(const std::string& report, const std::string& queue) {
    const auto start = "queue " + queue + " in vhost / may lack messages from ";
    std::vector<Interval> gaps;
    for (auto at = report.find(start); at != std::string::npos; at = report.find(start, at + 1)) {
        std::string from;
        std::string to;
        std::istringstream(report.substr(at + start.size())) >> from >> to >> to;
        to.pop_back();
        gaps.push_back(
            {hot_backup::parse_timestamp(from).value(), hot_backup::parse_timestamp(to).value()});
    }
    return gaps;
}

Replay read_queue(const LoggedQueue& queue, const std::string& command, Texts options) {
    if (std::ranges::count(options, "--since") + std::ranges::count(options, "--as-of") == 0) {
        options.insert(options.end(), {"--since", queue.since});
    }
    options.insert(options.begin(), command);
    options.insert(options.end(), {"--queue", queue.name});
    const auto result = site().attempt(options);
    Replay replay{{}, {}, result.exit_code, nlohmann::json(options).dump() + result.error_output};
    for (const auto& line : result.lines) {
        const std::string type = line.at("message_type");
        if (type == "message" || type == "match") {
            replay.bodies.push_back(line.at(type == "match" ? "excerpt" : "body"));
        } else if (type == "summary" || type == "error") {
            replay.report += '\n' + line.at(type == "error" ? "message" : "warnings").dump();
        }
    }
    replay.gaps = gaps_in(replay.report, queue.name);
    return replay;
}

// `sent` has all messages of the client. Returns when each has an answer, or the broker is gone.
void record_confirms(AmqpClient& client, std::span<Entry> sent) try {
    const auto is_open = [](const Entry& entry) { return entry.arrival.to == Timestamp(); };
    while (std::ranges::any_of(sent, is_open)) {
        const auto confirm = std::get<harness::Confirm>(client.next_event(patience).value());
        for (auto& entry : sent.first(confirm.number).last(confirm.multiple ? confirm.number : 1)) {
            if (is_open(entry)) {
                entry.arrival.to = now();
                entry.confirmed = !confirm.refused;
            }
        }
    }
} catch (const hot_backup::Error&) {
    if (site().front().running()) {
        throw;
    }
}

void send_unconfirmed(AmqpClient& client, LoggedQueue& queue, const Texts& bodies) {
    for (const auto& body : bodies) {
        queue.ledger.push_back({body, {now(), {}}, false});
        client.send("", queue.name, body);
    }
}

}  // namespace

LoggedQueue::LoggedQueue(std::string queue_type, harness::AmqpTable arguments,
                         const harness::Broker* node)
    : type(std::move(queue_type)), declaration{.arguments = std::move(arguments)}, home(node) {
    static int declared = 0;
    name = "log." + type + std::to_string(++declared);
    declaration.arguments.push_back({"x-queue-type", {type}});
    if (const auto& nodes = site().nodes(); home == nullptr) {
        home = type == "quorum" ? &nodes.back() : &nodes[nodes.size() / 2];
    }
    since = moment();
    declare();
}

// The second declaration returns when the clients' node knows the queue.
void LoggedQueue::declare() const {
    AmqpClient(home->amqp_port()).declare_queue(name, declaration);
    AmqpClient(site().front().amqp_port()).declare_queue(name, declaration);
}

void LoggedQueue::remove() const {
    AmqpClient(site().front().amqp_port()).delete_queue(name);
    AmqpClient(home->amqp_port()).delete_queue(name);
}

// After a crash, a quorum queue requeues the messages of its lost consumers some time later.
void LoggedQueue::purge() const {
    await_no_consumers();
    AmqpClient client(site().front().amqp_port());
    harness::wait_for("the purge of " + name, patience, [&] {
        const auto depth = harness::depth_of(site().front(), name);
        if (depth > 0U) {
            client.purge_queue(name);
        }
        return depth == 0U;
    });
}

void LoggedQueue::await_depth(std::size_t messages) const {
    harness::await_depth(site().front(), name, messages);
}

void LoggedQueue::await_no_consumers() const {
    const auto query = "catch element(3, rabbit_amqqueue:with({resource, <<\"/\">>, queue, <<\"" +
                       name + "\">>}, fun rabbit_amqqueue:stat/1)).";
    harness::wait_for("the consumers to leave " + name, patience,
                      [&] { return site().front().eval(query, patience).as_unsigned() == 0U; });
}

Texts LoggedQueue::new_bodies(std::size_t messages, const std::string& label) {
    Texts bodies;
    while (bodies.size() < messages) {
        bodies.push_back(name + " #" + std::to_string(++numbered) + ' ' + label);
    }
    return bodies;
}

Texts LoggedQueue::publish(std::size_t messages, const std::string& label) {
    AmqpClient client(site().front().amqp_port());
    auto bodies = new_bodies(messages, label);
    send_unconfirmed(client, *this, bodies);
    record_confirms(client, std::span(ledger).last(messages));
    return bodies;
}

Texts LoggedQueue::pass(std::size_t messages) {
    std::vector<Interval> arrivals;
    auto passed = pass(new_bodies(messages, "consumed"), [&](const Texts& bodies) {
        AmqpClient client(site().front().amqp_port());
        for (const auto& body : bodies) {
            const auto sent = now();
            client.publish("", name, body);
            arrivals.push_back({sent, now()});
        }
    });
    for (auto arrival = arrivals.begin(); auto& entry : std::span(ledger).last(messages)) {
        entry.arrival = *arrival++;
    }
    return passed;
}

Texts LoggedQueue::pass(const Texts& bodies, const std::function<void(const Texts&)>& send) {
    site().await_links();
    acknowledges = !acknowledges;
    Texts delivered;
    {
        AmqpClient consumer(site().front().amqp_port());
        consumer.consume(name, 1000, {.acknowledge = acknowledges});
        const auto start = now();
        send(bodies);
        for (std::size_t left = bodies.size(); left > 0; --left) {
            const auto delivery = consumer.next_delivery(patience).value();
            if (!delivery.redelivered) {
                ledger.push_back({delivered.emplace_back(delivery.body), {start, now()}});
            }
            if (acknowledges && delivery.tag % 4 == 0 && !delivery.redelivered) {
                consumer.nack(delivery.tag, true);
                ++left;
            } else if (acknowledges) {
                consumer.acknowledge(delivery.tag);
            }
        }
        await_depth(0);
    }
    await_no_consumers();
    REQUIRE(std::ranges::is_permutation(delivered, bodies));
    return delivered;
}

Replay LoggedQueue::printed(Texts options) const {
    return read_queue(*this, "messages", std::move(options));
}

Replay LoggedQueue::found(Texts options) const {
    return read_queue(*this, "search", std::move(options));
}

Replay LoggedQueue::restored(Texts options, const std::string& target) const {
    const auto& broker = site().front();
    const harness::TempDir scratch;
    options.insert(options.end(), {"--into", broker.node(), "--scratch", scratch.path()});
    if (target != name) {
        AmqpClient(broker.amqp_port()).delete_queue(target);
        options.insert(options.end(), {"--as", target});
    } else {
        options.emplace_back("--append");
    }
    site().await_links();
    auto replay = read_queue(*this, "restore", options);
    INFO(replay.report);
    REQUIRE((replay.exit_code == 0 || !replay.gaps.empty()));
    for (const auto& message : transfer_tests::consume_all(broker, "/", target)) {
        replay.bodies.push_back(message.body);
    }
    if (target == name) {
        purge();  // the consumer may have left before its last acknowledgements took effect
    }
    return replay;
}

void LoggedQueue::check(const Replay& replay, std::optional<Interval> at_risk) const {
    INFO(replay.report);
    CHECK(violations(ledger, replay, at_risk) == Texts());
}

void traffic(Queues& queues) {
    for (auto& queue : queues) {
        queue.pass();
    }
    site().roll_over();
}

void traffic_during(Queues& queues, const std::function<void()>& fault) {
    constexpr std::size_t confirmed_first = 30;
    static std::mt19937 random(harness::seed());
    const std::size_t in_flight = 50 + random() % 150;
    const auto port = site().front().amqp_port();
    std::deque<AmqpClient> consumers;
    std::deque<AmqpClient> publishers;
    for (auto& queue : queues) {
        consumers.emplace_back(port, "/", "guest", "guest", true)
            .consume(queue.name, 0, {.acknowledge = false});
        auto& publisher = publishers.emplace_back(port);
        send_unconfirmed(publisher, queue, queue.new_bodies(confirmed_first, "before the fault"));
        record_confirms(publisher, std::span(queue.ledger).last(confirmed_first));
    }
    for (std::size_t sent = 0; sent < in_flight; ++sent) {
        for (auto publisher = publishers.begin(); auto& queue : queues) {
            send_unconfirmed(*publisher++, queue, queue.new_bodies(1, "in flight"));
        }
    }
    fault();
    for (auto publisher = publishers.begin(); auto& queue : queues) {
        record_confirms(*publisher++, std::span(queue.ledger).last(confirmed_first + in_flight));
    }
}

Queues both_types(const harness::AmqpTable& arguments) {
    return {LoggedQueue("classic", arguments), LoggedQueue("quorum", arguments)};
}

void check_exactly(const Replay& replay, const Texts& bodies) {
    INFO(replay.report);
    CHECK(replay.exit_code == 0);
    CHECK(replay.gaps.empty());
    CHECK(replay.bodies == bodies);
}

void check_printed(const Queues& queues, const Texts& options, std::optional<Interval> at_risk) {
    for (const auto& queue : queues) {
        queue.check(queue.printed(options), at_risk);
    }
}

void check_recovery(Queues& queues) {
    INFO("after the recovery");
    for (auto& queue : queues) {
        queue.ledger.clear();
        queue.since = moment();
    }
    traffic(queues);
    site().back_up();
    check_printed(queues);
}

}  // namespace replay_tests
