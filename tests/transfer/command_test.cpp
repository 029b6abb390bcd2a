// `restore ID --into NODE` as an operator runs it: a backup, booted, into the live node that it is
// of. And what `messages` says when it needs a booted broker.
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/pins.hpp"
#include "tests/cli/on_terminal.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <csignal>
#include <string>
#include <vector>

namespace command_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using harness::AmqpClient;

constexpr std::size_t many = 6000;
const auto types = harness::queue_types();

// A broker with a queue of each kind, and a backup of it.
struct Scene {
    harness::TempDir directory;
    harness::Broker& broker = source_broker();
    std::filesystem::path repository = directory.path() / "repository";

    Scene() {
        for (const auto& type : types) {
            fill(broker, "/", "shop." + type, type, many);
        }
        AmqpClient client(broker.amqp_port());
        client.declare_queue(
            "expiring", {.arguments = {{"x-message-ttl", {std::int32_t{6000}}},
                                       {"x-dead-letter-exchange", {std::string()}},
                                       {"x-dead-letter-routing-key", {std::string("grave")}}}});
        client.publish("", "expiring", "still here");
        const auto created = harness::create_backup(broker, repository);
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
        // The live queue loses it; the backup is from before that.
        harness::wait_for("the message to expire", 30s,
                          [&] { return count(broker, "/", "expiring") == 0; });
        client.delete_queue("expiring");
        for (const auto& type : types) {
            client.delete_queue("shop." + type);
        }
    }

    std::vector<std::string> arguments(std::vector<std::string> more) const {
        std::vector<std::string> all{
            "restore",   "latest",         "--repository",  repository,
            "--into",    broker.node(),    "--cookie-file", broker.cookie_file(),
            "--scratch", directory.path(), "--json"};
        all.insert(all.end(), more.begin(), more.end());
        return all;
    }

    harness::CliResult run(const std::vector<std::string>& more) const {
        return harness::run_cli(arguments(more), {broker.client_environment()}, 5min);
    }
};

void check_contents(const harness::Broker& broker, const std::string& type) {
    const auto messages = consume_all(broker, "/", "shop." + type,
                                      type == "stream" ? std::optional(many) : std::nullopt);
    REQUIRE(messages.size() == many);
    for (std::size_t n = 0; n < many; ++n) {
        REQUIRE(messages[n].body == body(n));
    }
}

// Nobody gets messages twice unasked.
void check_occupied(const Scene& scene) {
    const auto planned = scene.run({"--queue", "//shop.classic", "--dry-run"});
    CHECK(planned.line("queue")["present_messages"] == many);
    CHECK(planned.line("queue")["present_consumers"] == 0);
    const auto refused = scene.run({"--queue", "//shop.classic", "--if-empty"});
    CHECK(refused.exit_code == 1);
    CHECK_THAT(refused.line("error")["message"].get<std::string>(),
               Catch::Contains("queue shop.classic in vhost / has 6000 messages already"));

    // A person gets no question, because nothing would be duplicated. `script` gives it a terminal.
    std::string command = harness::cli_path();
    for (const auto& argument : scene.arguments({"--queue", "//shop.classic"})) {
        command += argument == "--json" ? "" : " '" + argument + "'";
    }
    const auto repeated =
        cli_test::on_terminal(command, {.environment = {scene.broker.client_environment()}});
    INFO(repeated.output);
    CHECK(repeated.exit_code == 0);
    CHECK_THAT(repeated.output, Catch::Contains("6000 already there"));
    CHECK(count(scene.broker, "/", "shop.classic") == many);
}

harness::CliResult print_messages(const std::filesystem::path& repository, const std::string& queue,
                                  std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(),
                     {"messages", "latest", "--repository", repository, "--queue", "//" + queue,
                      "--scratch", repository.parent_path(), "--json"});
    return harness::run_cli(arguments, {}, 5min);
}

std::vector<std::string> printed_bodies(const harness::CliResult& result) {
    std::vector<std::string> bodies;
    for (const auto& line : result.lines) {
        if (line.at("message_type") == "message") {
            bodies.push_back(line.at("body"));
        }
    }
    return bodies;
}

TEST_CASE("lost queues come back from a backup, and a killed restore goes on") {
    const Scene scene;

    const auto planned = scene.run({"--queue", "//shop.*", "--dry-run"});
    INFO(planned.output << planned.error_output);
    REQUIRE(planned.exit_code == 0);
    CHECK(planned.line("summary")["queues"] == types.size());
    CHECK(planned.line("summary")["declared"] == 0);
    if (harness::can_check_streams()) {
        const auto& stream = planned.lines.at(planned.lines.size() - 2 - types.size());
        CHECK(stream["expected_messages"] == many);
        CHECK(stream["estimated"] == false);
    }

    const auto restored =
        scene.run({"--queue", "//shop.*", "--queue", "//expiring", "--no-keep-deadlines"});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK(restored.line("summary")["messages"] == types.size() * many + 1);
    CHECK(restored.line("summary")["declared"] == types.size() + 1);
    check_occupied(scene);
    for (const auto& type : types) {
        CAPTURE(type);
        check_contents(scene.broker, type);
    }

    AmqpClient(scene.broker.amqp_port()).delete_queue("shop.quorum");
    const bool reads_files = harness::has_quorum_reader();
    {
        harness::Process slow(
            harness::cli_path(),
            scene.arguments({"--queue", "//shop.quorum", "--rate-limit", "800kB"}),
            {scene.broker.client_environment()});
        // Before RabbitMQ 3.10, this includes the boot of a sandbox.
        harness::wait_for("the first messages", 5min,
                          [&] { return slow.output().find("deliver to") != std::string::npos; });
        harness::wait_for("the remaining time", [&] {
            return slow.output().find("seconds_remaining") != std::string::npos;
        });
        harness::wait_for("some messages", 1min,
                          [&] { return count(scene.broker, "/", "shop.quorum") > many / 10; });
        CHECK(harness::descendants(slow.pid()).empty() == reads_files);
        slow.signal(SIGKILL);
        slow.wait(10s);
    }
    const auto repository = hot_backup::open_repository(scene.repository);
    CHECK(hot_backup::live_pins(repository, hot_backup::now() + 24h).size() == 1);
    if (reads_files) {
        // A booted broker may give another order.
        CHECK(scene.run({"--queue", "//shop.quorum", "--boot"}).exit_code == 2);
    }
    // As a killed restore with --boot leaves it.
    std::filesystem::create_directories(scene.directory / "rabbitmq-hot-backup-boot-dead00/log");
    const auto resumed = scene.run({"--queue", "//shop.quorum"});
    INFO(resumed.output << resumed.error_output);
    REQUIRE(resumed.exit_code == 0);
    CHECK(resumed.line("summary")["messages"] == many);
    CHECK(resumed.line("summary")["earlier"] > 0);
    CHECK(resumed.line("summary")["doubtful"] == 0);
    check_contents(scene.broker, "quorum");
    CHECK(hot_backup::live_pins(repository).empty());
    // Neither scratch directories nor journals are left.
    CHECK(std::distance(std::filesystem::directory_iterator(scene.directory.path()), {}) == 1);
}

TEST_CASE("a queue that the reader declines is read from a booted broker, and no other") {
    harness::skip_without_quorum_reader();
    const harness::TempDir directory;
    const auto repository = directory.path() / "repository";
    const auto& broker = source_broker();
    fill(broker, "/", "fallback.known", "quorum", 3);
    fill(broker, "/", "fallback.unknown", "quorum", 3);
    // RabbitMQ logs it, and then ignores it.
    broker.eval(
        R"({ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"fallback.unknown">>)),
           {ok, ok, _} = ra:process_command(amqqueue:get_pid(Q), {future_command, 1}, 60000).)");
    REQUIRE(harness::create_backup(broker, repository).exit_code == 0);

    for (const std::string queue : {"fallback.known", "fallback.unknown"}) {
        const auto read = print_messages(repository, queue, {});
        INFO(read.output << read.error_output);
        REQUIRE(read.exit_code == 0);
        CHECK(read.line("summary").at("booted") == (queue == "fallback.unknown"));
        CHECK(printed_bodies(read) == std::vector{body(0), body(1), body(2)});
    }
    const auto as_text =
        harness::run_cli({"messages", "latest", "--repository", repository, "--queue",
                          "//fallback.unknown", "--scratch", directory.path()},
                         {}, 5min);
    CHECK(as_text.exit_code == 0);
    CHECK_THAT(
        as_text.error_output,
        Catch::Contains(
            "queue fallback.unknown in vhost / cannot be read from its files: its log has the "
            "unknown command future_command. It is read from a booted broker"));
    // Other cases search all queues of this broker.
    AmqpClient(broker.amqp_port()).delete_queue("fallback.unknown");
}

TEST_CASE("--boot fails for waiting dead letters when it reads to the end of their queue") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
        harness::skip("at-least-once dead lettering needs RabbitMQ 3.10");
    }
    const harness::TempDir directory;
    const auto repository = directory.path() / "repository";
    const auto& broker = source_broker();
    AmqpClient client(broker.amqp_port());
    auto options = of_type("quorum");
    options.arguments.insert(options.arguments.end(),
                             {{"x-dead-letter-exchange", {std::string("missing")}},
                              {"x-dead-letter-strategy", {std::string("at-least-once")}},
                              {"x-overflow", {std::string("reject-publish")}}});
    client.declare_queue("stuck", options);
    client.publish("", "stuck", "rejected");
    client.publish("", "stuck", "held");
    client.consume("stuck", 1);
    client.nack(client.next_delivery(1min).value().tag, false);
    REQUIRE(client.next_delivery(1min).value().body == "held");
    REQUIRE(harness::create_backup(broker, repository).exit_code == 0);

    const auto from_files = print_messages(repository, "stuck", {});
    CHECK(from_files.exit_code == 0);
    CHECK(printed_bodies(from_files) == std::vector<std::string>{"held", "rejected"});
    for (const std::vector<std::string>& arguments :
         {std::vector<std::string>{"--boot"}, {"--boot", "--count", "2"}}) {
        const auto booted = print_messages(repository, "stuck", arguments);
        INFO(booted.output << booted.error_output);
        CHECK(booted.exit_code == 1);
        CHECK(printed_bodies(booted) == std::vector<std::string>{"held"});
        CHECK_THAT(
            booted.line("error").at("message").get<std::string>(),
            Catch::Contains("queue stuck in vhost / of the backup also has dead letters (1)"));
    }
}

TEST_CASE("wrong usage is refused at once") {
    const harness::TempDir directory;
    for (const std::vector<std::string>& arguments :
         {std::vector<std::string>{"restore"},
          {"restore", "--into", "rabbit@localhost"},
          {"restore", "--into", "rabbit@localhost", "--target-dir", "/tmp/x", "--all"},
          {"restore", "--target-dir", "/tmp/x", "--queue", "//a"},
          {"restore", "--into", "rabbit@localhost", "--all", "--message", "1"},
          {"restore", "--into", "rabbit@localhost", "--queue", "//a", "--message", "0"},
          {"restore", "--into", "rabbit@localhost", "--all", "--missing", "--if-empty"},
          {"messages", "latest"},
          {"import"}}) {
        CHECK(harness::run_cli(arguments).exit_code == 2);
    }
}

}  // namespace

}  // namespace command_cases
