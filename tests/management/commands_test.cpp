// The commands of rabbitmqctl, as an operator runs them.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/management/support.hpp"
#include "tests/schedule/status_text.hpp"

#include <catch2/catch.hpp>

namespace commands_cases {

namespace {

using namespace management_tests;
using schedule_tests::status_text;

harness::Broker& broker() {
    static harness::Broker instance;
    return instance;
}

// RabbitMQ before 3.10.12 finds commands of a plugin in a directory of its own only with ERL_LIBS.
harness::Result ctl(const std::vector<std::string>& arguments) {
    return broker().tool("rabbitmqctl", arguments, {{"ERL_LIBS", harness::built_path("plugins")}},
                         std::chrono::minutes(3));
}

Json ctl_json(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--formatter", "json"});
    const auto result = ctl(arguments);
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return Json::parse(result.output);
}

TEST_CASE("a backup is made, listed and verified with rabbitmqctl") {
    const auto none = ctl({"verify_hot_backup"});
    INFO(none.output << none.error_output);
    CHECK(none.exit_code == 66);
    CHECK(ctl_json({"list_hot_backups"}).empty());

    const auto made = ctl({"hot_backup", "--tag", "manual,weekly"});
    INFO(made.output << made.error_output);
    REQUIRE(made.exit_code == 0);
    CHECK(made.output.find("Backing up " + broker().node()) != std::string::npos);
    CHECK(made.output.find(" completed, stored in " + broker().repository().string()) !=
          std::string::npos);

    const auto list = ctl_json({"list_hot_backups"});
    REQUIRE(list.size() == 1);
    const std::string id = list[0]["backup"];
    const auto table = ctl({"list_hot_backups"});
    INFO(table.output << table.error_output);
    CHECK(table.output.find(id) != std::string::npos);
    CHECK(table.output.find("instant") != std::string::npos);
    CHECK_THAT(table.output, Catch::Contains("manual,weekly"));

    const auto verified = ctl({"verify_hot_backup", id});
    INFO(verified.output << verified.error_output);
    CHECK(verified.exit_code == 0);
    CHECK(verified.output.find("Backup " + id + " is intact") != std::string::npos);
    const auto booted = ctl_json({"verify_hot_backup", "--boot"});
    CHECK(booted["state"] == "done");
    CHECK(booted["kind"] == "drill");
    CHECK(booted["user"] == "rmq-cli");

    const auto status = ctl({"hot_backup_status"});
    INFO(status.output << status.error_output);
    CHECK(status.exit_code == 0);
    CHECK(status.output.find("Program: up") != std::string::npos);
    CHECK(status.output.find("Running: nothing") != std::string::npos);
    CHECK(status.output.find("Schedule: none") != std::string::npos);
    CHECK(status.output.find("Last success: backup " + id) != std::string::npos);
    CHECK(status.output.find(" free, enough for ") != std::string::npos);
    CHECK_THAT(status.output, Catch::Contains(", unencrypted") && !Catch::Contains("Last copy"));
    CHECK(ctl_json({"hot_backup_status"})["node"] == broker().node());
}

TEST_CASE("a queue is restored with rabbitmqctl") {
    harness::AmqpClient client(broker().amqp_port());
    client.declare_queue("orders");
    client.publish("", "orders", "first");
    client.publish("", "orders", "second");
    const std::string id = ctl_json({"hot_backup"})["backup"];
    client.purge_queue("orders");

    const auto restored = ctl({"restore_queue", "orders"});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK_THAT(restored.output,
               Catch::Contains("Restored 2 messages from backup " + id + " of " + broker().node()));
    CHECK(client.get("orders") == "first");

    const auto occupied = ctl({"restore_queue", "--vhost", "/", "orders", "--backup", id});
    CHECK(occupied.exit_code != 0);
    CHECK_THAT(occupied.error_output, Catch::Contains("--missing") && Catch::Contains("--append"));
    CHECK(ctl_json({"restore_queue", "orders", "--missing"})["result"]["messages"] == 1);
    CHECK(ctl_json({"restore_queue", "orders", "--append"})["result"]["messages"] == 2);
    for (const auto* body : {"second", "first", "first", "second"}) {
        CHECK(client.get("orders") == body);
    }
    CHECK_FALSE(client.get("orders"));
    broker().eval("rabbit_hot_backup_unseen:failed(none).");
}

TEST_CASE("a setting is changed and cleared with rabbitmqctl") {
    const auto set = ctl({"set_hot_backup", "schedule", "@daily"});
    INFO(set.output << set.error_output);
    CHECK(set.exit_code == 0);
    CHECK(set.output.find("schedule is @daily on this node, next at 2") != std::string::npos);
    CHECK(status_text(broker()).find("Schedule: @daily, next at 2") != std::string::npos);
    CHECK_THAT(set.output, Catch::Contains(":00 UTC"));
    CHECK(ctl_json({"set_hot_backup", "max_pause", "100"})["value"] == "100ms");
    CHECK(ctl_json({"clear_hot_backup", "schedule"})["value"].is_null());
    CHECK(ctl({"clear_hot_backup", "max_pause"}).exit_code == 0);

    const auto wrong = ctl({"set_hot_backup", "max_pause", "fast"});
    CHECK(wrong.exit_code == 64);
    CHECK(wrong.error_output.find("max_pause must be from 1ms to 10s, not \"fast\".") !=
          std::string::npos);
    CHECK(ctl({"set_hot_backup", "secrets", "true"}).exit_code == 64);
    CHECK(ctl({"set_hot_backup", "schedule"}).exit_code == 64);
}

TEST_CASE("what fails has an exit code") {
    CHECK(ctl({"hot_backup", "too", "many"}).exit_code == 64);
    CHECK(ctl({"hot_backup", "--repository", "relative"}).exit_code == 65);
    CHECK(ctl({"verify_hot_backup", "--help-me"}).exit_code == 64);
    const auto no_such = ctl({"verify_hot_backup", "20200101T000000.000Z"});
    INFO(no_such.output << no_such.error_output);
    CHECK(no_such.exit_code == 66);
    const auto seen = ctl({"hot_backup_status", "--seen"});
    INFO(seen.output << seen.error_output);
    CHECK(seen.output.find("Last failure: verify at ") != std::string::npos);
    CHECK(seen.output.find("Acknowledge it with") != std::string::npos);
    CHECK(ctl_json({"hot_backup_status"})["unseen_failure"].is_null());
    CHECK(status_text(broker()).find("Last failure: none unacknowledged") != std::string::npos);
    CHECK(status_text(broker()).find("Set in the configuration: ") != std::string::npos);

    // Something runs, for hours: an incremental backup reads only some kilobytes.
    broker().eval("application:set_env(rabbitmq_hot_backup, rate_limit, 10).");
    const auto begun = ctl({"hot_backup", "--no-wait"});
    INFO(begun.output << begun.error_output);
    CHECK(begun.exit_code == 0);
    CHECK(begun.output.find("was started") != std::string::npos);
    const auto busy = ctl({"hot_backup"});
    CHECK(busy.exit_code == 75);
    CHECK(busy.error_output.find("another backup is running") != std::string::npos);
    CHECK(status_text(broker()).find(", backup") != std::string::npos);
    broker().eval(
        "application:set_env(rabbitmq_hot_backup, rate_limit, 0), "
        "rabbit_hot_backup:cancel().");

    // A crash on the node is a sentence here, and a term in its log.
    broker().eval("rabbit_hot_backup_unseen:failed(surprise).");
    const auto crashed = ctl({"hot_backup_status"});
    broker().eval("rabbit_hot_backup_unseen:failed(none).");
    CHECK(crashed.exit_code == 70);
    CHECK_THAT(crashed.error_output, Catch::Contains("internal error (see the broker's log)") &&
                                         !Catch::Contains("surprise"));

    broker().eval("application:stop(rabbitmq_hot_backup).");
    const auto disabled = ctl({"hot_backup_status"});
    INFO(disabled.output << disabled.error_output);
    CHECK(disabled.exit_code == 69);
    CHECK(disabled.error_output.find("rabbitmq-plugins enable rabbitmq_hot_backup") !=
          std::string::npos);
    broker().eval("application:start(rabbitmq_hot_backup).");
}

}  // namespace

}  // namespace commands_cases
