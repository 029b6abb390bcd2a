// A replay accounts for its whole period: its start, its end, and what it repeats.
#include "tests/harness/wait.hpp"
#include "tests/replay/undo_support.hpp"

#include <csignal>

namespace result_cases {
namespace {

using namespace replay_tests;
using Catch::Contains;

Texts replay_of(const std::string& queue, const std::string& since) {
    return {"restore", "--queue", queue, "--since", since, "--into", site().front().node()};
}

}  // namespace

TEST_CASE("transient messages that were waiting at --since come from the log", "[result]") {
    LoggedQueue queue("classic");
    AmqpClient client(site().front().amqp_port());
    client.disable_confirms();
    Texts waiting;
    Texts backups;
    for (int backup = 0; backup < 3; ++backup) {
        for (const auto& body : queue.new_bodies(4, "waiting")) {
            client.send("", queue.name, body, {.persistent = waiting.size() % 3 == 0});
            waiting.push_back(body);
        }
        REQUIRE(client.get(queue.name) == waiting.front());
        waiting.erase(waiting.begin());
        queue.await_depth(waiting.size());
        backups.push_back(site().back_up({"--no-transient"}));
    }
    queue.since = moment();
    const auto entered = queue.publish(2);
    std::ranges::copy(entered, std::back_inserter(waiting));
    queue.purge();
    site().back_up();
    const auto replay = queue.printed();
    check_exactly(replay, waiting);
    CHECK_THAT(replay.report, !Contains("omits"));
    check_exactly(queue.printed({"--entered-only"}), entered);

    site().run({"delete", backups[1]});
    const auto partial = queue.printed();
    CHECK(partial.exit_code == 1);
    CHECK_THAT(partial.report, Contains("it held 9 messages"));
    CHECK(undo_expecting(1, {queue.name, "--no-backup"}) < waiting.size());
}

TEST_CASE("a replay says what it does not cover", "[result]") {
    AmqpClient client(site().front().amqp_port());
    const auto since = moment();
    client.declare_queue("unlogged");
    client.declare_queue("log.recreated", transfer_tests::of_type("stream"));
    site().back_up();
    client.publish("", "log.recreated", "lost");
    client.delete_queue("log.recreated");
    client.declare_queue("log.recreated", transfer_tests::of_type("stream"));
    const auto unlogged = site().run(replay_of("unlogged", since));
    CHECK(unlogged.line("summary").at("complete") == false);
    CHECK_THAT(unlogged.line("queue_result").at("line"), Contains("consumed between two backups"));
    CHECK(site()
              .attempt({"messages", "--queue", "unlogged", "--since", since, "--entered-only"})
              .exit_code == 2);
    const auto stream = site().attempt(replay_of("log.recreated", since));
    CHECK(stream.exit_code == 1);
    CHECK_THAT(stream.line("queue_result").at("gaps").dump(), Contains("the stream was deleted"));
    client.delete_queue("log.recreated");
}

TEST_CASE("the end of a period is a gap if it cannot be backed up", "[result]") {
    auto queues = both_types();
    site().back_up();
    traffic(queues);
    site().front().eval(
        "ok = supervisor:terminate_child(rabbit_hot_backup_sup, rabbit_hot_backup_port).");
    const auto result = site().attempt(replay_of(queues.front().name, queues.front().since));
    site().front().eval(
        "{ok, _} = supervisor:restart_child(rabbit_hot_backup_sup, rabbit_hot_backup_port).");
    CAPTURE(result.output);
    CHECK(result.exit_code == 1);
    CHECK_THAT(result.line("queue_result").at("line"), Contains("no later backup"));
}

TEST_CASE("a replay warns of retries, and can skip them", "[result]") {
    for (auto& queue : both_types({{"x-dead-letter-exchange", {""}}})) {
        const auto bodies = queue.publish(3);
        AmqpClient consumer(site().front().amqp_port());
        consumer.consume(queue.name, 3);
        for (int delivery = 0; delivery < 9; ++delivery) {
            const auto tag = consumer.next_delivery(patience).value().tag;
            delivery < 6 ? consumer.nack(tag, false) : consumer.acknowledge(tag);
        }
        site().back_up();
        const auto repeated = queue.printed();
        CHECK(repeated.bodies.size() == 9);
        CHECK_THAT(repeated.report, Contains("--skip-retries"));
        check_exactly(queue.printed({"--skip-retries"}), bodies);
    }
}

TEST_CASE("the commands that search prints restore its hits", "[result]") {
    LoggedQueue queue("quorum");
    AmqpClient client(site().front().amqp_port());
    client.declare_queue("it's searched");
    for (const auto& name : Texts{queue.name, "it's searched"}) {
        for (const auto* body : {"needle 1", "hay", "needle 2"}) {
            client.publish("", name, body);
        }
    }
    queue.purge();
    site().back_up();
    client.purge_queue("it's searched");
    const auto summary = site().run({"search", "needle", "--since", queue.since}).line("summary");
    for (const std::string command : summary.at("restore_commands")) {
        const auto result = site().front().shell(command, patience);
        CAPTURE(command, result.error_output);
        CHECK(result.exit_code == 0);
    }
    CHECK(drain(queue.name) == Texts{"needle 1", "needle 2"});
    CHECK(drain("it's searched") == Texts{"needle 1", "needle 2"});
}

TEST_CASE("an ID list that matches nothing is reported, and pasted blanks are ignored",
          "[result]") {
    LoggedQueue queue("classic");
    AmqpClient client(site().front().amqp_port());
    client.send("", queue.name, "processed", {.message_id = "abc"});
    queue.await_depth(1);
    site().back_up();
    CHECK_THAT(queue.restored({"--skip-id", "ABC"}).report, Contains("1 ID listed, 0 matched"));
    check_exactly(queue.printed({"--skip-id", " abc"}), {});
}

TEST_CASE("an abandoned replay does not replace a later one", "[result]") {
    LoggedQueue queue("classic");
    queue.publish(60, std::string(50'000, '.'));
    queue.purge();
    const harness::TempDir scratch;
    auto command = replay_of(queue.name, "20 seconds ago");
    command.insert(command.end(),
                   {"--scratch", scratch.path(), "--repository", site().front().repository()});
    auto slowly = command;
    slowly.insert(slowly.end(), {"--rate-limit", "1MB", "--key-file", site().directory() / "key"});
    harness::Process replay(harness::cli_path(), slowly, site().front().client_options());
    harness::wait_for("the first messages", patience,
                      [&] { return harness::depth_of(site().front(), queue.name) > 0U; });
    replay.signal(SIGINT);
    REQUIRE(replay.wait().exit_code == 130);
    const auto journal = std::filesystem::directory_iterator(scratch.path())->path();
    last_write_time(journal, last_write_time(journal) - std::chrono::days(30));
    const auto later = site().attempt(command);
    CHECK(later.exit_code == 2);
    CHECK_THAT(later.line("error").at("hint"), Contains("--journal " + journal.string()));
    command.insert(command.end(), {"--journal", journal});
    CHECK(site().attempt(command).line("summary").at("messages") == 60);
    queue.remove();
}

TEST_CASE("the spool of a dead node is backed up from its directory", "[result]") {
    auto queues = both_types();
    site().back_up();
    for (auto& queue : queues) {
        queue.since = moment();
    }
    traffic(queues);
    site().roll_over();
    site().front().eval("ok = rabbit_hot_backup_tap_writer:seal([], 60000).");
    site().front().kill9();
    const std::string backup =
        site()
            .run({"create", "--from-directory", site().front().data_directory(), "--no-boot"})
            .line("summary")
            .at("backup");
    for (const auto& queue : queues) {
        const auto replay = queue.printed();
        CAPTURE(replay.report);
        CHECK(replay.bodies.size() == queue.ledger.size());
        CHECK(replay.exit_code == (queue.type == "classic" ? 1 : 0));
    }
    site().start_stopped_nodes();
    site().back_up();
    for (const auto& queue : queues) {
        CHECK(queue.printed().bodies.size() == queue.ledger.size());
    }
    site().run({"delete", backup});
}

}  // namespace result_cases
