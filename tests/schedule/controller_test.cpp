// The controller and its workers as processes beside a real broker: they stay, are replaced, and
// end with a last backup. tests/controller/ has the controller's logic.
#include "sidecar/base/file_text.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"
#include "tests/schedule/webhook.hpp"
#include "tests/tools/repeat_backup.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <ranges>

namespace controller_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

std::vector<pid_t> programs_of(const Broker& node, const std::string& command) {
    auto programs = descendants(node.pid());
    std::erase_if(programs, [&](pid_t program) {
        const auto words =
            hot_backup::text_of_file("/proc/" + std::to_string(program) + "/cmdline");
        return !words.starts_with(cli_path().string() + '\0' + command + '\0');
    });
    return programs;
}

std::string copying_to(const fs::path& copies, const std::string& schedule) {
    return "hot_backup.schedule = " + schedule + "\nhot_backup.copy_to = " + copies.string() +
           "\nhot_backup.retention.keep_within = 15min\nhot_backup.max_pause = 10s\n";
}

void publish_and_await_copy(const Broker& node, int rounds) {
    AmqpClient client(node.amqp_port());
    client.declare_queue("orders");
    for (int round = 0; round < rounds; ++round) {
        client.publish("", "orders", "more");
        const auto published = hot_backup::now();
        wait_sparingly("a current copy", [&] {
            const auto verdict = page_of(node);
            return verdict.at("last_copy").is_object() && stated_time(verdict) > published;
        });
    }
}

std::string messages_in(const fs::path& repository) {
    const auto printed = run_cli({"messages", "latest", "--queue", "orders", "-r", repository});
    CAPTURE(printed.error_output);
    CHECK(printed.exit_code == 0);
    return printed.output;
}

}  // namespace

TEST_CASE("rounds start no process, and the controller and its workers are replaced") {
    const TempDir files;
    const auto copies = files / "copies";
    const Broker node({.configuration = copying_to(copies, "@every 1s")});
    publish_and_await_copy(node, 3);

    const auto starts = files / "starts";
    write_hook(files / "program",
               "echo $1 >> " + starts.string() + "\nexec " + cli_path().string() + " \"$@\"");
    set(node, "executable", '"' + (files / "program").string() + '"');
    wait_for("rounds that start no process", [&] {
        write_file(starts, "");
        const auto before = backups(copies).size();
        AmqpClient client(node.amqp_port());
        wait_sparingly("five copies", [&] {
            client.publish("", "orders", "more");
            return backups(copies).size() >= before + 5;
        });
        return read_file(starts).empty();
    });

    // These need no --retry-lock beside the schedule.
    for (int attempt = 0; attempt < 5; ++attempt) {
        for (const auto& location : {node.repository(), copies}) {
            CHECK(run_cli({"prune", "--keep-last", "1000", "-r", location}).exit_code == 0);
        }
    }

    for (const auto* command : {"worker", "controller"}) {
        const auto programs = programs_of(node, command);
        REQUIRE_FALSE(programs.empty());
        for (const auto program : programs) {
            ::kill(program, SIGKILL);
        }
        publish_and_await_copy(node, 1);
    }

    REQUIRE(::kill(programs_of(node, "controller").at(0), SIGSTOP) == 0);
    const auto verdict = page_of(node);
    CHECK(verdict.at("verdict") == "unprotected");
    CHECK_THAT(verdict.at("problems").dump(), Catch::Contains("controller"));
    wait_for("its replacement", 2min, [&] { return node.log().contains("was silent for 30 s"); });
    publish_and_await_copy(node, 1);
}

TEST_CASE("the broker's memory does not depend on the number of backups") {
    const Broker node;
    REQUIRE(run_now(node) == "done");
    const auto memory_with = [&](std::size_t count) {
        node.eval(
            "ok = rabbit_hot_backup_monitor:round_ended(), rabbit_hot_backup_monitor:sync().");
        REQUIRE(node.eval(R"(map_get(<<"count">>, rabbit_hot_backup_catalogue:summary()).)")
                    .as_unsigned() == count);
        const auto page = node.eval(R"(
            Query = #{kind => page, sort => <<"bytes">>, offset => 0, limit => 20},
            {ok, #{<<"total">> := Total}} = rabbit_hot_backup_catalogue:query(repository, Query),
            Total.)");
        REQUIRE(page.as_unsigned() == count);
        return node
            .eval(R"(lists:sum([Bytes || {_, Pid, _, _} <-
                                             supervisor:which_children(rabbit_hot_backup_sup),
                                         is_pid(Pid),
                                         {memory, Bytes} <- [process_info(Pid, memory)]]).)")
            .as_unsigned()
            .value();
    };
    const auto with_one = memory_with(1);
    tools::repeat_oldest_backup(node.repository(), 4999, 10s);
    // They took 50 MB.
    CHECK(memory_with(5000) < with_one + (2U << 20));
}

TEST_CASE("a user's backup is copied before the command returns") {
    const TempDir files;
    const auto copies = files / "copies";
    const Broker node({.configuration = copying_to(copies, "0 0 29 2 *")});
    AmqpClient client(node.amqp_port());
    client.declare_queue("orders");
    for (const std::string command : {"rabbitmqctl hot_backup", "rabbitmq-hot-backup create"}) {
        client.publish("", "orders", command);
        CHECK(node.shell(command, 2min).exit_code == 0);
        CHECK_THAT(messages_in(copies), Catch::Contains(command));

        fs::rename(copies, files / "away");
        const auto uncopied = node.shell(command, 2min);
        CHECK(uncopied.exit_code == (command.starts_with("rabbitmqctl") ? 70 : 1));
        CHECK_THAT(uncopied.error_output,
                   Catch::Contains("was created, but its off-site copy is not confirmed"));
        fs::rename(files / "away", copies);
    }
}

TEST_CASE("an orderly stop ends with a backup and its copy, but waits only ten seconds") {
    const TempDir files;
    const auto copies = files / "copies";
    Broker node({.configuration = copying_to(copies, "0 0 29 2 *")});
    const auto publish = [&](const std::string& body) {
        AmqpClient client(node.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", body);
    };
    REQUIRE(run_now(node) == "done");
    for (const std::string command :
         {"rabbitmqctl stop_app", "rabbitmq-plugins disable rabbitmq_hot_backup"}) {
        publish(command);
        REQUIRE(node.shell(command, 2min).exit_code == 0);
        CHECK_THAT(messages_in(copies), Catch::Contains(command));
        REQUIRE(
            node.shell("rabbitmqctl start_app && rabbitmq-plugins enable rabbitmq_hot_backup", 2min)
                .exit_code == 0);
    }
    publish("before SIGTERM");
    node.stop();
    CHECK_THAT(messages_in(copies), Catch::Contains("before SIGTERM"));

    node.start();
    write_hook(files / "hook", "exec sleep 600");
    set(node, "hook_before", '"' + (files / "hook").string() + '"');
    const auto began = std::chrono::steady_clock::now();
    node.eval("application:stop(rabbitmq_hot_backup).");
    CHECK(std::chrono::steady_clock::now() - began < 15s);
    wait_for("the warning", [&] { return node.log().contains("or its copy, is incomplete"); });
}

TEST_CASE("disabling the plugin stores the logged messages, or else keeps their spool") {
    skip_without_undo_log();
    const Broker node({.configuration = "hot_backup.message_log.queues = orders\n"});
    AmqpClient client(node.amqp_port());
    client.declare_queue("orders");
    REQUIRE(run_now(node) == "done");
    const std::string first = backups(node.repository()).back().at("instant");
    const auto consume_and_disable = [&](const std::string& body) {
        client.publish("", "orders", body);
        REQUIRE(client.get("orders") == body);
        REQUIRE(node.shell("rabbitmq-plugins disable rabbitmq_hot_backup", 2min).exit_code == 0);
    };
    const auto logged = [&] {
        return run_cli({"messages", "--since", first, "--queue", "orders", "-r", node.repository()})
            .output;
    };
    const auto enable = [&] {
        REQUIRE(node.shell("rabbitmq-plugins enable rabbitmq_hot_backup", 2min).exit_code == 0);
        wait_for("the log", [&] {
            return !node.eval("rabbit_hot_backup_message_log:status().").is_atom("off");
        });
    };
    consume_and_disable("stored at once");
    CHECK_THAT(logged(), Catch::Contains("stored at once"));
    CHECK(
        node.eval(R"(filelib:is_file([rabbit:data_dir(), "/rabbitmq_metadata/hot_backup_spool"]).)")
            .is_atom("false"));

    enable();
    REQUIRE(run_now(node) == "done");
    fs::rename(node.repository(), node.directory() / "away");
    consume_and_disable("stored later");
    wait_for("the warning", [&] { return node.log().contains("is kept, because no backup"); });
    fs::rename(node.directory() / "away", node.repository());
    enable();
    REQUIRE(run_now(node) == "done");
    CHECK_THAT(logged(), Catch::Contains("stored later"));
}

TEST_CASE("a rolling restart pages nobody, and leaves no healthy copy called degraded") {
    const TempDir files;
    const auto copies = files / "copies";
    const Webhook webhook;
    Cluster cluster(3, {.configuration = copying_to(copies, "@every 2s") +
                                         "hot_backup.notify.url = " + webhook.origin() + '\n'});
    const auto& witness = cluster.at(1);
    AmqpClient(witness.amqp_port())
        .declare_queue("quorum", {.arguments = {{"x-queue-type", {"quorum"}}}});
    publish_and_await_copy(witness, 2);
    // Rounds fail while the cluster forms.
    const auto is_done = [](const auto& request) {
        return nlohmann::json::parse(request.body).at("outcome") == "done";
    };
    std::size_t earlier = 0;
    wait_for("a notified success", 3min, [&] {
        const auto received = webhook.received();
        earlier = received.size();
        return earlier > 0 && is_done(received.back());
    });
    for (const std::size_t number : {2U, 0U}) {
        cluster.at(number).stop();
        // The copies get their periodic check while the member is down.
        REQUIRE(witness.shell("rabbitmq-hot-backup run-now", 3min).exit_code == 0);
        cluster.at(number).start();
        cluster.wait_until_whole();
        publish_and_await_copy(witness, 2);
        CHECK_THAT(page_of(witness).at("problems").dump(),
                   !Catch::Contains(copies.string() + ": 2"));
    }
    for (const auto& request : webhook.received() | std::views::drop(earlier)) {
        CAPTURE(request.body);
        CHECK(is_done(request));
    }
}

}  // namespace controller_cases
