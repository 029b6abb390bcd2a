// With a repository on each node, any node reads the other parts through their nodes.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/import_quirks.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/management/split_backup.hpp"

#include <algorithm>
#include <csignal>

namespace other_parts_cases {

using namespace management_tests;
using Catch::Contains;

// The latest backup has classic queues on node b. Commands run on node a.
struct RemoteQueue : SplitBackup {
    RemoteQueue() {
        harness::AmqpClient client(b.amqp_port());
        client.declare_queue("relayed");
        client.publish("", "relayed", "from afar");
        client.declare_queue("relayed.slow");
        client.publish("", "relayed.slow", std::string(300'000, 'x'));
        id = make_backup(api_a);
        wait_until_idle(api_b);
        client.delete_queue("relayed");
        client.delete_queue("relayed.slow");
    }

    harness::ProcessOptions options() const {
        auto environment = a.client_environment();
        environment["RABBITMQ_NODENAME"] = a.node();
        environment["RABBITMQ_ERLANG_COOKIE"] = a.cookie();
        return {environment};
    }
    bool has_remote_mark(const std::string& text) const {
        return std::ranges::any_of(
            std::filesystem::directory_iterator(files / "b" / "marks"), [&](const auto& mark) {
                return mark.path().filename().native().find(text) != std::string::npos;
            });
    }
    harness::CliResult run(const std::vector<std::string>& arguments, int status = 0) const {
        auto result = harness::run_cli(arguments, options());
        INFO(arguments.front() << ": " << result.output << result.error_output);
        CHECK(result.exit_code == status);
        return result;
    }
    void check_restore(const std::string& backup) const {
        const auto job =
            run_job(api_a, "/backups/" + backup + "/restore", {{"queues", {"//relayed"}}});
        INFO(job.dump());
        CHECK(job.at("state") == "done");
        harness::AmqpClient(a.amqp_port()).delete_queue("relayed");
    }
};

TEST_CASE_METHOD(RemoteQueue, "other parts: commands and the API read them without --with") {
    const auto messages = run({"messages", "latest", "--queue", "relayed"});
    CHECK_THAT(messages.output, Contains("from afar"));
    CHECK_THAT(messages.error_output, !Contains("WARNING"));
    CHECK_THAT(run({"search", "afar", "--queue", "relayed"}).output, Contains("1 message found"));
    CHECK(run({"show", id, "--part", b.node(), "--json"}).line("summary")["node"] == b.node());
    check_restore(id);
    CHECK(ctl({"restore_queue", "relayed", "--backup", id}) == 0);
    CHECK(harness::AmqpClient(a.amqp_port()).get("relayed") == "from afar");
    harness::AmqpClient(a.amqp_port()).delete_queue("relayed");
    CHECK_FALSE(has_remote_mark("pin_"));

    std::filesystem::copy(files / "a", files / "copy", std::filesystem::copy_options::recursive);
    run({"show", id, "--part", b.node(), "-r", files / "copy"}, 10);

    b.eval("supervisor:terminate_child(rabbit_hot_backup_sup, rabbit_hot_backup_relay).");
    CHECK_THAT(run({"show", id}).error_output, Contains(b.node() + ": its plugin is not running"));
    b.eval("supervisor:restart_child(rabbit_hot_backup_sup, rabbit_hot_backup_relay).");
}

TEST_CASE_METHOD(RemoteQueue,
                 "other parts: a node that has lost its repository finds the backups") {
    std::filesystem::rename(files / "a", files / "lost");
    CHECK_THAT(run({"messages", "--queue", "relayed"}).output, Contains("from afar"));
    CHECK_THAT(run({"definitions", id}).output, Contains("relayed"));
    CHECK_THAT(run({"history", "--queue", "relayed"}).output, Contains(id));
    run({"diff", id, "latest"});
    run({"show", "1999"}, 10);
    call(api_a, "POST", "/backups/1999/restore", 404, {{"all", true}});
    call(api_a, "POST", "/backups/latest/messages?at=2099-01-01T00:00:00Z", 200,
         {{"queue", "//relayed"}});
    check_restore("latest");
    CHECK_FALSE(std::filesystem::exists(files / "a"));
}

TEST_CASE_METHOD(RemoteQueue,
                 "other parts: an unfinished restore pins them until it is discarded") {
    const auto journal = files / "journal";
    {
        harness::Process restore(harness::cli_path(),
                                 {"restore", id, "--queue", "relayed", "--queue", "relayed.slow",
                                  "--rate-limit", "1000", "--journal", journal},
                                 options());
        harness::wait_for("a restored message", std::chrono::minutes(1), [&] {
            return a.eval(
                        "case rabbit_amqqueue:lookup(rabbit_misc:r(<<$/>>, queue, "
                        "<<\"relayed\">>)) of "
                        "{ok, Q} -> element(2, rabbit_amqqueue:stat(Q)); _ -> 0 end.")
                       .as_unsigned()
                       .value_or(0) > 0;
        });
        restore.signal(SIGKILL);
        harness::wait_for("its end", std::chrono::minutes(1), [&] { return !restore.running(); });
    }
    CHECK(on("b", {"delete", id}).exit_code == 13);
    run({"journals", "--discard", journal});
    CHECK_FALSE(has_remote_mark("pin_"));
    harness::AmqpClient(a.amqp_port()).delete_queue("relayed");
    harness::AmqpClient(a.amqp_port()).delete_queue("relayed.slow");
}

TEST_CASE_METHOD(RemoteQueue, "other parts: a period up to now gets a backup of the message log") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the message log needs RabbitMQ 3.13 or later");
    }
    const auto backs_up = [&](std::vector<std::string> arguments) {
        const auto before = call(api_a, "GET", "/backups", 200).size();
        arguments.insert(arguments.end(), {"--queue", "logged"});
        run(arguments);
        return call(api_a, "GET", "/backups", 200).size() > before;
    };
    harness::AmqpClient client(b.amqp_port());
    const auto pass_through = [&](const std::string& body) {
        client.publish("", "logged", body);
        REQUIRE(client.get("logged") == body);
    };
    client.declare_queue("logged");
    make_backup(api_a);
    call(api_b, "PUT", "/settings", 200, {{"message_log.queues", "^logged$"}});
    harness::wait_for("the log", std::chrono::minutes(1), [&] {
        return !call(api_a, "GET", "/status", 200).at("message_log").is_null();
    });
    CHECK(backs_up({"search", "no slice yet"}));
    wait_until_idle(api_b);
    make_backup(api_a);

    const auto since = hot_backup::to_text(hot_backup::now());
    pass_through("first");
    CHECK_FALSE(backs_up({"restore", "--since", since, "--dry-run"}));
    CHECK_THAT(run({"messages", "--queue", "logged", "--since", since}).output, Contains("first"));
    pass_through("second");
    CHECK_FALSE(backs_up({"search", "second", "--until", since}));
    CHECK_FALSE(backs_up({"search", "second", "-r", files / "a"}));
    CHECK_FALSE(backs_up({"search", "second", "-r", files / "b", "--node", a.node()}));
    CHECK_THAT(run({"search", "second", "-r", files / "a", "--node", a.node()}).output,
               Contains("1 message found"));

    for (int count = 0; count < 40; ++count) {
        pass_through(std::string(500'000, 'x'));
    }
    client.declare_queue("replayed");
    const auto job = call(
        api_a, "POST", "/backups/latest/restore", 201,
        {{"queues", {"logged"}}, {"since", since}, {"as", "replayed"}, {"rate_limit", 500'000}});
    harness::wait_for("a replayed message", std::chrono::minutes(1),
                      [&] { return client.queue_length("replayed") > 0; });
    call(api_a, "DELETE", "/jobs/" + job.at("id").dump(), 202);
    wait_until_idle(api_a);
    pass_through("too late");
    const auto backups = call(api_a, "GET", "/backups", 200).size();
    CHECK(run_job(api_a, "/backups/latest/restore",
                  {{"queues", {"logged"}}, {"since", since}, {"as", "replayed"}})
              .at("state") == "done");
    CHECK(call(api_a, "GET", "/backups", 200).size() == backups);
    CHECK(client.queue_length("replayed") == 42);
    CHECK_THAT(settled_log(a), Contains("--as=replayed --since=" + since));

    call(api_b, "PUT", "/settings", 200, {{"message_log.queues", nullptr}});
    wait_until_idle(api_b);
    client.delete_queue("logged");
    client.delete_queue("replayed");
}

}  // namespace other_parts_cases
