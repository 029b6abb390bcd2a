// `restore --into NODE --missing` as an operator runs it.
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/messages.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <atomic>
#include <csignal>
#include <future>

namespace missing_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using harness::AmqpClient;
using Words = std::vector<std::string>;

void require_readers() {
    harness::skip_without_quorum_reader();
}

bool records_arrival() {
    return harness::tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0};
}

// A backup of the broker as it is now.
struct Backup {
    harness::TempDir directory;
    harness::Broker& broker = source_broker();
    std::filesystem::path repository = directory.path() / "repository";

    Backup() { REQUIRE(harness::create_backup(broker, repository).exit_code == 0); }

    Words arguments(const std::string& queue, const Words& more = {}) const {
        Words all{"restore", "latest",      "--repository",  repository,
                  "--into",  broker.node(), "--cookie-file", broker.cookie_file(),
                  "--json",  "--missing",   "--queue",       "//" + queue};
        all.insert(all.end(), more.begin(), more.end());
        return all;
    }

    harness::CliResult restore(const std::string& queue, const Words& more = {}) const {
        auto result = harness::run_cli(arguments(queue, more), {broker.client_environment()});
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result;
    }

    std::size_t restored(const std::string& queue, const Words& more = {}) const {
        return restore(queue, more).line("summary").at("messages").get<std::size_t>();
    }
};

Words bodies_in(const std::string& queue) {
    Words bodies;
    for (const auto& message : consume_all(source_broker(), "/", queue)) {
        bodies.push_back(message.body);
    }
    return bodies;
}

}  // namespace

TEST_CASE("--missing restores what was acknowledged, and nothing that waits or is held") {
    require_readers();
    const auto& broker = source_broker();
    const Words types{"classic", "quorum"};
    for (const auto& type : types) {
        fill(broker, "/", "gaps." + type, type, 20);
    }
    const Backup backup;
    for (const auto& type : types) {
        CAPTURE(type);
        const auto queue = "gaps." + type;
        {
            AmqpClient consumer(broker.amqp_port());
            consumer.consume(queue, 20);
            for (std::uint64_t tag = 1; tag <= 20; ++tag) {
                REQUIRE(consumer.next_delivery(30s));
            }
            consumer.cancel();
            for (const std::uint64_t tag : {2U, 3U, 17U}) {
                consumer.acknowledge(tag);
            }
            consumer.nack(5, true);
            // Its confirm shows that the queue has heard of the acknowledgements.
            consumer.publish("", queue, "new");

            const auto planned = backup.restore(queue, {"--dry-run"});
            CHECK(planned.line("queue").at("expected_messages") == 3);
            CHECK(planned.line("queue").at("estimated") == false);
            CHECK(backup.restored(queue, {"--message", "1-2"}) == 1);
            const auto rest = backup.restore(queue);
            CHECK(rest.line("queue").at("messages") == 2);
            CHECK(rest.line("queue").at("already_present") == 18);
            CHECK(rest.line("queue").at("matched_by_content") == (records_arrival() ? 0 : 18));
            CHECK(rest.line("occupied").is_null());
            CHECK(backup.restored(queue) == 0);
        }
        harness::wait_for("the return of held messages", 30s,
                          [&] { return count(broker, "/", queue) == 21; });
        Words expected{"new"};
        for (std::size_t n = 0; n < 20; ++n) {
            expected.push_back(body(n));
        }
        CHECK_THAT(bodies_in(queue), Catch::UnorderedEquals(expected));

        // An equal message that arrived later is another message.
        AmqpClient(broker.amqp_port()).publish("", queue, body(0));
        CHECK(backup.restored(queue) == (records_arrival() ? 20 : 19));
    }
    CHECK(backup.restored("gaps.*") == 0);
}

TEST_CASE("--missing recognizes every kind of message, wherever a restore has put it") {
    require_readers();
    const auto& broker = source_broker();
    for (const auto& type : harness::queue_types()) {
        AmqpClient client(broker.amqp_port());
        auto options = of_type(type);
        if (type == "classic") {
            options.arguments.push_back({"x-max-priority", {std::int32_t{9}}});
        }
        client.declare_exchange("kinds." + type, "topic");
        client.declare_queue("kinds." + type, options);
        client.bind_queue("kinds." + type, "kinds." + type, "orders.*");
        send_every_kind(client, "kinds." + type, type);
    }
    const Backup backup;
    for (const auto& type : harness::queue_types()) {
        CAPTURE(type);
        const auto queue = "kinds." + type;
        const auto untouched = backup.restore(queue);
        const auto all = untouched.line("summary").at("already_present").get<std::size_t>();
        REQUIRE(all > 0);
        CHECK(untouched.line("summary").at("messages") == 0);
        CHECK((untouched.output.find("cannot be told apart") != std::string::npos) ==
              (type == "stream" || !records_arrival()));

        const Words elsewhere{"--as", "copy." + type, "--to-vhost", "gaps"};
        auto some = elsewhere;
        some.insert(some.end(), {"--message", "1-2"});
        CHECK(backup.restored(queue, some) == 2);
        CHECK(backup.restored(queue, elsewhere) == all - 2);
        CHECK(backup.restored(queue, elsewhere) == 0);
    }
    const Words as_quorum{"--as", "migrated", "--queue-type", "quorum"};
    CHECK(backup.restored("kinds.classic", as_quorum) > 0);
    CHECK(backup.restored("kinds.classic", as_quorum) == 0);

    const auto printed = harness::run_cli(
        {"messages", "latest", "--queue", "//kinds.quorum", "--repository", backup.repository});
    AmqpClient(broker.amqp_port()).purge_queue("kinds.quorum");
    const auto imported =
        harness::run_cli({"import", "--into", broker.node(), "--cookie-file", broker.cookie_file(),
                          "--queue", "//kinds.quorum"},
                         {.environment = {broker.client_environment()}, .input = printed.output});
    INFO(imported.error_output);
    REQUIRE(imported.exit_code == 0);
    CHECK(backup.restored("kinds.quorum") == 0);
}

TEST_CASE("--missing continues after a kill, and never beside another run") {
    require_readers();
    constexpr std::size_t total = 3000;
    const auto& broker = source_broker();
    fill(broker, "/", "killed", "quorum", total);
    const Backup backup;
    AmqpClient(broker.amqp_port()).purge_queue("killed");
    {
        harness::Process slow(harness::cli_path(),
                              backup.arguments("killed", {"--rate-limit", "1"}),
                              {broker.client_environment()});
        harness::wait_for("the slow restore to hold the queue", 60s, [&] {
            REQUIRE(slow.running());
            return broker
                .eval(R"([] =/= [Key || {{_, _, <<"killed">>} = Key, _, _, _}
                                     <- supervisor:which_children(rabbit_hot_backup_delivery_sup)].)")
                .is_atom("true");
        });
        const auto second =
            harness::run_cli(backup.arguments("killed", {"--scratch", backup.directory.path()}),
                             {broker.client_environment()});
        CHECK(second.exit_code == 11);
        CHECK_THAT(second.output,
                   Catch::Contains("another restore is in progress for queue killed"));
        slow.signal(SIGKILL);
        slow.wait(10s);
    }
    {
        // About a thousand messages, which is a batch, in a second.
        harness::Process slow(harness::cli_path(),
                              backup.arguments("killed", {"--rate-limit", "400000"}),
                              {broker.client_environment()});
        harness::wait_for("the first batch", 60s, [&] { return count(broker, "/", "killed") > 0; });
        slow.signal(SIGKILL);
        slow.wait(10s);
    }
    CHECK(backup.restored("killed") < total);
    const auto bodies = bodies_in("killed");
    REQUIRE(bodies.size() == total);
    for (std::size_t n = 0; n < total; ++n) {
        REQUIRE(bodies[n] == body(n));
    }
}

TEST_CASE("--missing sees every message that stays in a queue that is in use") {
    require_readers();
    const auto& broker = source_broker();
    constexpr std::uint16_t staying = 50;
    for (const std::string type : {"classic", "quorum"}) {
        fill(broker, "/", "busy." + type, type, staying);
    }
    const Backup backup;
    for (const std::string type : {"classic", "quorum"}) {
        CAPTURE(type);
        const auto queue = "busy." + type;
        AmqpClient holder(broker.amqp_port());
        holder.consume(queue, staying);
        for (std::size_t n = 0; n < staying; ++n) {
            REQUIRE(holder.next_delivery(30s));
        }
        std::atomic<bool> is_over = false;
        auto traffic = std::async(std::launch::async, [&] {
            AmqpClient client(broker.amqp_port());
            for (std::size_t n = 0; !is_over; ++n) {
                client.publish("", queue, std::string(n % 2 == 0 ? 100 : 100'000, 'x'));
                client.get(queue);
            }
        });
        std::vector<harness::CliResult> runs;
        for (int run = 0; run < 3; ++run) {
            runs.push_back(
                harness::run_cli(backup.arguments(queue), {broker.client_environment()}));
        }
        is_over = true;
        traffic.get();
        for (const auto& run : runs) {
            INFO(run.output);
            CHECK(run.exit_code == 0);
            CHECK(run.line("summary").at("already_present") == staying);
        }
    }
}

TEST_CASE("--missing restores nothing into a queue that it cannot read") {
    require_readers();
    const auto& broker = source_broker();
    fill(broker, "/", "opaque", "quorum", 3);
    const Backup backup;
    // RabbitMQ logs it, and then ignores it.
    broker.eval(R"({ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"opaque">>)),
                   {ok, ok, _} = ra:process_command(amqqueue:get_pid(Q), {future, 1}, 60000).)");
    const auto refused =
        harness::run_cli(backup.arguments("opaque"), {broker.client_environment()});
    CHECK(refused.exit_code == 1);
    CHECK_THAT(refused.output, Catch::Contains("cannot tell which messages queue opaque"));
    CHECK(bodies_in("opaque").size() == 3);
    CHECK(backup.restored("opaque") == 3);
    AmqpClient(broker.amqp_port()).delete_queue("opaque");
}

}  // namespace missing_cases
