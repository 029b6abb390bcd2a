#include "tests/gameday/clients.hpp"

#include "sidecar/base/error.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace gameday {

using namespace harness;
using namespace std::chrono_literals;
using hot_backup::now;

namespace {

constexpr auto publishing_interval = 500ms;
constexpr auto retry_interval = 2s;

}  // namespace

std::list<Client> make_clients(Site& site) {
    const Workload workloads[] = {
        {.queue = "orders",
         .type = "classic",
         .home = node_c,
         .persistent = true,
         .confirms = true},
        {.queue = "invoices", .type = "classic", .home = node_b, .persistent = true},
        {.queue = "tasks", .type = "classic", .home = node_a, .persistent = true},
        {.queue = "mail", .type = "classic", .home = node_a},
        {.queue = "events", .type = "quorum", .home = node_b},
        {.queue = "payments", .type = "quorum", .home = node_c, .confirms = true},
        {.queue = "audit", .type = "stream", .home = node_c, .confirms = true},
    };
    std::list<Client> clients;
    for (const auto& workload : workloads) {
        clients.emplace_back(site, workload);
    }
    return clients;
}

std::unique_ptr<AmqpClient> Client::connect(Node node) const {
    const Visit visit(site_.at(node).host());
    return std::make_unique<AmqpClient>(site_.at(node).amqp_port());
}

void Client::start() {
    const auto connection = connect(workload_.home);
    if (!is_replicated()) {
        connection->delete_queue(workload_.queue);
    }
    connection->declare_queue(workload_.queue, {.arguments = {{"x-queue-type", {workload_.type}}}});
    // A node confirms and drops the messages for a queue that it does not know yet.
    wait_for("rabbit@a to know " + workload_.queue, time_limit, [&] {
        return site_.at(node_a)
            .eval("element(1, rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"" +
                  workload_.queue + "\">>))).")
            .is_atom("ok");
    });
    launch(true);
}

void Client::launch(bool queue_is_empty) {
    publisher_ = std::jthread([this, queue_is_empty](const std::stop_token& stop) {
        for (bool first = true; !stop.stop_requested(); first = false) {
            try {
                publish(stop, first && queue_is_empty);
            } catch (const hot_backup::Error&) {
                std::this_thread::sleep_for(retry_interval);
            }
        }
    });
}

// Without confirms, only the queue's length shows which messages have arrived, and only if the
// queue holds nothing but the messages of this connection.
void Client::publish(const std::stop_token& stop, bool queue_is_empty) {
    const auto connection = connect(is_replicated() ? node_a : workload_.home);
    // Throws if the queue is not available. With Mnesia, a stream that has had no leader since the
    // boot is unroutable, so its messages would be confirmed and dropped.
    connection->queue_length(workload_.queue);
    if (!workload_.confirms) {
        connection->disable_confirms();
    }
    std::vector<std::size_t> sent;
    for (std::size_t counted = 0; !stop.stop_requested();) {
        sent.push_back(ledger_.sending(now()));
        connection->send("", workload_.queue, std::to_string(sent.back()),
                         {.persistent = workload_.persistent});
        if (workload_.confirms) {
            const auto event = connection->next_event(30s);
            if (!event || std::get<Confirm>(*event).refused) {
                return;
            }
            ledger_.accepted(sent.back(), now());
        } else if (queue_is_empty) {
            const std::size_t length = connection->queue_length(workload_.queue);
            for (; counted < std::min(length, sent.size()); ++counted) {
                ledger_.accepted(sent[counted], now());
            }
        }
        std::this_thread::sleep_for(publishing_interval);
    }
}

// Publishes a last message, and reads the queue up to it.
void Client::read_into(std::vector<std::size_t>& contents) {
    const auto connection = connect(node_a);
    connection->queue_length(workload_.queue);
    const auto last = ledger_.sending(now());
    connection->publish("", workload_.queue, std::to_string(last));
    ledger_.accepted(last, now());
    if (workload_.type != "stream") {
        while (const auto body = connection->get(workload_.queue)) {
            contents.push_back(std::stoul(*body));
        }
        return;
    }
    connection->consume(workload_.queue, 1000,
                        {.arguments = {{"x-stream-offset", {std::string("first")}}}});
    std::set<std::size_t> distinct;  // a change of leader may repeat messages
    while (!distinct.contains(last)) {
        const auto delivery = connection->next_delivery(1min);
        if (!delivery) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed, "the stream ends too early");
        }
        distinct.insert(std::stoul(delivery->body));
        connection->acknowledge(delivery->tag);
    }
    contents.assign(distinct.begin(), distinct.end());
}

void Client::audit() {
    INFO("queue " << workload_.queue);
    stop();
    std::vector<std::size_t> contents;
    // The queue may still be electing a leader.
    wait_for("the queue to serve", time_limit, [&] {
        try {
            read_into(contents);
            return true;
        } catch (const hot_backup::Error& error) {
            narrate(error.what());
            std::this_thread::sleep_for(retry_interval);
            return false;
        }
    });
    narrate(workload_.queue + " has " + std::to_string(contents.size()) + " messages");
    CHECK(ledger_.audit(contents, workload_.type != "stream") == std::vector<std::string>{});
}

}  // namespace gameday
