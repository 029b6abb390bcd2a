// What had little of its lifetime left at the instant of a backup is still there in a sandbox,
// which takes longer to boot. So is what a boot would push over a queue's limits.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

#include <list>

namespace lifetimes_cases {

using namespace harness;
using namespace sandbox_test;
using namespace std::chrono_literals;

namespace {

constexpr auto lifetime = 1h;
constexpr std::int32_t lifetime_ms = 3'600'000;
constexpr int messages = 20;

// In quorum queues messages expire from RabbitMQ 3.10 on.
std::vector<std::string> types_with_lifetimes() {
    return tested_version() >= hot_backup::RabbitmqVersion{3, 10, 0}
               ? std::vector<std::string>{"classic", "quorum"}
               : std::vector<std::string>{"classic"};
}

// Queues of these types whose messages expire, by the queue or by the message, an hour after they
// came; and queues that are deleted as soon as `consumer` is not there any more.
Load declare(const Broker& broker, AmqpClient& consumer) {
    AmqpClient client(broker.amqp_port());
    Load load;
    for (const auto& type : types_with_lifetimes()) {
        const harness::AmqpField of_type{"x-queue-type", {type}};
        client.declare_queue("ttl.queue." + type,
                             {.arguments = {of_type, {"x-message-ttl", {lifetime_ms}}}});
        client.declare_queue("ttl.message." + type, {.arguments = {of_type}});
        client.declare_queue("unused." + type, {.arguments = {of_type}});
        consumer.consume("unused." + type, 1);
        fill(client, "ttl.queue." + type, messages);
        fill(client, "ttl.message." + type, messages, {.expiration = std::to_string(lifetime_ms)});
        fill(client, "unused." + type, messages);
        for (const char* queue : {"ttl.queue.", "ttl.message.", "unused."}) {
            load.messages[queue + type] = messages;
        }
    }
    harness::set_policy(broker,
                        {.name = "short", .pattern = "^unused", .definition = R"({"expires":1})"});
    wait_until_counted(broker, load);
    return load;
}

}  // namespace

TEST_CASE("neither messages nor queues expire in a sandbox") {
    const TempDir files;
    const Broker broker({.plugins = {"rabbitmq_management_agent"}});
    const auto begin = hot_backup::now();
    AmqpClient consumer(broker.amqp_port());
    const auto load = declare(broker, consumer);
    const auto created = create_backup(broker, files / "repository");
    REQUIRE(created.exit_code == 0);
    // As if it had been made when the first message had a second left.
    const auto backup =
        rewrite_backup(files / "repository", created.line("summary").at("backup"), {},
                       [&](auto& summary) { summary.instant = begin + lifetime - 1s; });

    const auto proven = drill(files / "repository", backup, files.path());
    INFO(proven.output << proven.error_output);
    CHECK(proven.exit_code == 0);
    CHECK(proven.line("summary").at("counts").at("messages") == load.messages.size() * messages);

    AmqpClient client(broker.amqp_port());
    for (const auto& type : types_with_lifetimes()) {
        client.delete_queue("ttl.queue." + type);
        client.delete_queue("ttl.message." + type);
    }
    // So slowly that the sandbox's quorum queues look at themselves, which is every five seconds,
    // before the last ones are read.
    const auto restored =
        run_cli({"restore", backup, "--json", "--repository", files / "repository", "--scratch",
                 files.path(), "--into", broker.node(), "--cookie-file", broker.cookie_file(),
                 "--all", "--boot", "--append", "--rate-limit", "20kB"},
                {broker.client_environment()}, 5min);
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK(restored.line("summary").at("messages") == load.messages.size() * messages);
}

TEST_CASE("a sandbox keeps the messages that consumers held, whatever the limits of their queues") {
    constexpr std::int32_t limit = 5;
    const TempDir files;
    const Broker broker({.plugins = {"rabbitmq_management_agent"}});
    AmqpClient client(broker.amqp_port());
    std::list<AmqpClient> consumers;
    // Declares a queue whose consumer holds `limit` messages; returns the last delivery's tag.
    const auto hold = [&](const std::string& queue, const AmqpTable& arguments) {
        client.declare_queue(queue, {.arguments = arguments});
        fill(client, queue, limit);
        auto& consumer = consumers.emplace_back(broker.amqp_port());
        consumer.consume(queue, limit);
        std::uint64_t tag = 0;
        for (int received = 0; received < limit; ++received) {
            tag = consumer.next_delivery(1min).value().tag;
        }
        return tag;
    };
    Load load;
    for (const auto& type : types_with_lifetimes()) {
        hold("full." + type, {{"x-queue-type", {type}}, {"x-max-length", {limit}}});
        fill(client, "full." + type, limit);
        load.messages["full." + type] = 2 * limit;
    }
    if (can_check_from({3, 10, 0}, "delivery limits and dead letters")) {
        const harness::AmqpField quorum{"x-queue-type", {std::string("quorum")}};
        const auto returned = hold("last.delivery", {quorum, {"x-delivery-limit", {1}}});
        consumers.back().nack(returned, true, true);
        load.messages["last.delivery"] = limit;

        const auto rejected =
            hold("dead.letters", {quorum,
                                  {"x-overflow", {std::string("reject-publish")}},
                                  {"x-dead-letter-strategy", {std::string("at-least-once")}},
                                  {"x-dead-letter-exchange", {std::string("missing")}}});
        consumers.back().nack(rejected, false, true);
    }
    wait_until_counted(broker, load);
    const auto created = create_backup(broker, files / "repository");
    REQUIRE(created.exit_code == 0);

    const auto proven =
        drill(files / "repository", created.line("summary").at("backup"), files.path());
    INFO(proven.output << proven.error_output);
    CHECK(proven.exit_code == 0);
    std::uint64_t held_or_ready = 0;
    for (const auto& [queue, count] : load.messages) {
        held_or_ready += count;
    }
    CHECK(proven.line("summary").at("counts").at("messages") == held_or_ready);
}

}  // namespace lifetimes_cases
