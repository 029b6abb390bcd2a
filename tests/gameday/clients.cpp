#include "tests/gameday/clients.hpp"

#include "sidecar/base/error.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

namespace gameday {

using namespace harness;
using namespace std::chrono_literals;
using hot_backup::now;

namespace {

constexpr auto publishing_interval = 500ms;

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

void Client::declare(AmqpClient& connection) const {
    connection.declare_queue(workload_.queue, {.arguments = {{"x-queue-type", {workload_.type}}}});
}

void Client::start() {
    const auto connection = connect(workload_.home);
    if (!is_replicated()) {
        connection->delete_queue(workload_.queue);
    }
    declare(*connection);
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
                std::this_thread::sleep_for(publishing_interval);
            }
        }
    });
}

// Without confirms, only the queue's length shows which messages have arrived, and only if the
// queue holds nothing but the messages of this connection.
void Client::publish(const std::stop_token& stop, bool queue_is_empty) {
    const auto connection = connect(is_replicated() ? node_a : workload_.home);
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

std::vector<std::size_t> Client::read_through(AmqpClient& connection, std::size_t last) const {
    std::vector<std::size_t> contents;
    if (workload_.type != "stream") {
        while (const auto body = connection.get(workload_.queue)) {
            contents.push_back(std::stoul(*body));
        }
        return contents;
    }
    connection.consume(workload_.queue, 1000,
                       {.arguments = {{"x-stream-offset", {std::string("first")}}}});
    while (contents.empty() || contents.back() != last) {
        const auto delivery = connection.next_delivery(time_limit);
        if (!delivery) {
            break;
        }
        contents.push_back(std::stoul(delivery->body));
        connection.acknowledge(delivery->tag);
    }
    return contents;
}

void Client::audit() {
    INFO("queue " << workload_.queue);
    stop();
    const auto connection = connect(node_a);
    declare(*connection);
    const auto last = ledger_.sending(now());
    connection->publish("", workload_.queue, std::to_string(last));
    ledger_.accepted(last, now());
    const auto contents = read_through(*connection, last);
    narrate(workload_.queue + " has " + std::to_string(contents.size()) + " messages");
    CHECK(ledger_.audit(contents, workload_.type != "stream") == std::vector<std::string>{});
}

}  // namespace gameday
