// A broker that is configured as a standby: the plugin runs the follower, and holds its schedule.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace standby_cases {

using namespace harness;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

nlohmann::json status_of(const Broker& broker) {
    const auto json =
        broker.eval("iolist_to_binary(rabbit_json:encode(rabbit_hot_backup_overview:status())).");
    return nlohmann::json::parse(json.as<erlang::Binary>()->bytes);
}

std::size_t times_logged(const Broker& broker, const std::string& text) {
    const auto log = broker.log();
    std::size_t times = 0;
    for (auto at = log.find(text); at != std::string::npos; at = log.find(text, at + 1)) {
        ++times;
    }
    return times;
}

bool is_healthy(const Broker& broker) {
    return broker.eval("rabbit_hot_backup_health:last_verified(3600).").is_atom("ok");
}

}  // namespace

TEST_CASE("the plugin follows a repository, and keeps its schedule off until the promotion") {
    const Broker& primary = shared_broker();
    const TempDir directory;
    const auto repository = directory / "followed";
    Broker standby({.configuration = "hot_backup.standby.repository = " + repository.string() +
                                     "\nhot_backup.standby.delay = 1s"
                                     "\nhot_backup.standby.queue_type = quorum"
                                     "\nhot_backup.standby.vhosts = /, other"
                                     "\nhot_backup.standby.local_copy = " +
                                     directory.path().string() +
                                     "\nhot_backup.schedule = @yearly\n"});
    const auto await = [&](const std::string& key, const nlohmann::json& value) {
        wait_for(key + " = " + value.dump(), 3min,
                 [&] { return status_of(standby)["standby"][key] == value; });
    };
    const auto command = [&](const std::string& action) {
        return run_cli({"standby", action, "--into", standby.node()}, standby.client_options());
    };

    wait_for("the failure", 60s, [&] { return !status_of(standby)["standby"]["error"].is_null(); });
    auto status = status_of(standby);
    CHECK(status["standby"]["state"] == "waiting");
    CHECK_THAT(status["standby"]["error"].dump(), Contains(repository.string()));
    CHECK(status["schedule"]["suspended"] == true);
    CHECK(status["schedule"]["next_backup"].is_null());
    CHECK_FALSE(is_healthy(standby));
    CHECK_THAT(command("status").error_output, Contains(repository.string()));

    AmqpClient source(primary.amqp_port());
    source.declare_queue("followed");
    source.publish("", "followed", "first");
    const auto backup = create_backup(primary, repository).line("summary");
    await("backup", backup["backup"]);
    await("error", nullptr);
    status = status_of(standby);
    CHECK(status["standby"]["state"] == "following");
    CHECK(status["standby"]["follower"] == standby.node());
    CHECK(status["standby"]["delay_seconds"] == 1);
    CHECK(status["standby"]["lag_seconds"] >= 1);
    CHECK(status["schedule"]["suspended"] == true);
    CHECK(
        standby
            .eval(
                R"({ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"followed">>)),
                       amqqueue:get_type(Q).)")
            .is_atom("rabbit_quorum_queue"));

    CHECK(is_healthy(standby));
    std::filesystem::rename(repository, directory / "unmounted");
    wait_for("the outage to be noticed", 60s, [&] { return !is_healthy(standby); });
    CHECK(command("status").exit_code == 1);
    CHECK_THAT(run_cli({"status", "--node", standby.node(), "-r", directory / "unmounted"},
                       standby.client_options())
                   .output,
               Contains("the standby cannot follow"));
    std::filesystem::rename(directory / "unmounted", repository);
    await("error", nullptr);

    AmqpClient(standby.amqp_port()).publish("", "followed", "stray");
    await("state", "stopped");
    await("follower", nullptr);
    CHECK_THAT(erlang::to_string(standby.eval("rabbit_hot_backup_protection:report()."), 4000),
               Contains("standby_stopped") && Contains("unprotected") && !Contains("no_backup"));
    const auto printed = standby.rabbitmqctl({"hot_backup_status"});
    CHECK_THAT(printed, Contains("Standby: stopped"));
    CHECK_THAT(printed, Contains("clients published 1 message"));
    CHECK_THAT(printed, Contains("Schedule: off until the standby is promoted"));
    CHECK_FALSE(is_healthy(standby));
    wait_for("the log", 60s, [&] { return times_logged(standby, "has stopped following: ") > 0; });

    CHECK_THAT(standby.rabbitmqctl({"hot_backup_standby", "resume"}),
               Contains("Standby: following"));
    source.publish("", "followed", "second");
    await("backup", create_backup(primary, repository).line("summary")["backup"]);
    CHECK(status_of(standby)["last_success"].is_null());

    CHECK_THAT(standby.rabbitmqctl({"hot_backup_standby", "rehearse"}), Contains("would deliver"));
    const auto failures = times_logged(standby, "follower failed");
    CHECK_THAT(standby.rabbitmqctl({"hot_backup_standby", "promote"}),
               Contains("Standby: promoted"));
    status = status_of(standby);
    CHECK(status["standby"]["state"] == "promoted");
    CHECK(status["standby"]["lag_seconds"].is_null());
    CHECK(status["schedule"]["suspended"] == false);
    CHECK(status["schedule"]["next_backup"].is_string());
    CHECK(times_logged(standby, "Hot backup: the standby has stopped following") == 1);

    const auto own = standby.repository();
    REQUIRE(create_backup(standby, own).exit_code == 0);
    const auto definitions = run_cli({"definitions", "latest", "-r", own});
    CHECK_THAT(definitions.output, Contains("followed") && !Contains("hot_backup_standby"));
    CHECK(times_logged(standby, "follower failed") == failures);
    second_act(standby, {.quorum_queue = "followed"});

    INFO("the promoted broker loses its data, and then its backups too");
    const auto await_refusal = [&](const std::string& reason) {
        wait_for(reason, 3min, [&] {
            return Contains(reason).match(status_of(standby)["standby"]["error"].dump());
        });
        CHECK(status_of(standby)["standby"]["state"] == "waiting");
        CHECK_FALSE(is_healthy(standby));
    };
    standby.kill9();
    std::filesystem::remove_all(standby.data_base());
    standby.start();
    await_refusal("has another identity");
    std::filesystem::rename(own, directory / "lost");
    await_refusal("it was promoted");
    // The plugin's follower holds the lock for a moment in each attempt.
    wait_for("the hint's command", 2min, [&] {
        return run_cli({"standby", "--once", "--into", standby.node(), "--repository", repository,
                        "--queue-type", "quorum"},
                       standby.client_options())
                   .exit_code != 11;
    });
    await("state", "following");
}

TEST_CASE("a global parameter alone does not turn a broker's backups off") {
    const Broker& broker = shared_broker();
    broker.eval(R"(rabbit_runtime_parameters:set_global(hot_backup_standby,
                       [{<<"state">>, <<"following">>}], <<"policymaker">>).)");
    const auto status = status_of(broker);
    broker.eval(
        R"(rabbit_runtime_parameters:clear_global(hot_backup_standby, <<"policymaker">>).)");
    CHECK(status["standby"].is_null());
    CHECK(status["schedule"]["suspended"] == false);
}

}  // namespace standby_cases
