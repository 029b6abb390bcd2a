// The short forms that a terminal gets from `setup`, a drill and `restore --everything`.
#include "sidecar/base/shell_word.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/schedule/other_disk.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace brief_output_cases {
namespace {

using Catch::Contains;

struct Operator {
    std::string run(const std::string& line) const {
        const auto result = broker.shell(line, std::chrono::minutes(8));
        INFO(line << '\n' << result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output;
    }
    std::string into_pipe(const std::string& words) const {
        return run("rabbitmq-hot-backup " + words);
    }
    std::string on_terminal(const std::string& words) const {
        const auto line = "stty rows 500 cols 100; rabbitmq-hot-backup " + words;
        return run("script -qec " + hot_backup::shell_word(line) + " /dev/null");
    }

    void set_up() const {
        const auto setup = "setup --copy-to " + (disk.path / "c").string();
        CHECK_THAT(on_terminal(setup + " --dry-run"),
                   Contains("keep_daily") && Contains("Disk use") && !Contains("complete"));

        const auto first = on_terminal(setup);
        const auto repeated = on_terminal(setup);
        for (const auto& output : {first, repeated}) {
            CHECK_THAT(output, Contains("NOT encrypted") && Contains("Protected.") &&
                                   !Contains("Disk use") && !Contains("Losing a queue"));
            CHECK(std::ranges::count(output, '\n') <= 24);
        }
        CHECK_THAT(first, Contains("set   schedule") && Contains("Copies upload about") &&
                              Contains("Keep these") && Contains(" recover "));
        CHECK_THAT(repeated, Contains("settings are unchanged") && !Contains("schedule =") &&
                                 !Contains("Keep these"));
        CHECK_THAT(on_terminal("setup --verbose"),
                   Contains("keep_daily") && Contains("Disk use") && Contains("Keep these"));
    }

    void restore() const {
        // The schedule goes on, so `latest` would soon lack the deleted queue.
        const auto round = nlohmann::json::parse(into_pipe("run-now --json | tail -n 1"));
        const std::string id = round.at("round").at("backup");
        CHECK_THAT(on_terminal("verify --boot " + id), Contains("1 message in 1 queue matched") &&
                                                           Contains("also has 1 transient") &&
                                                           !Contains("queue with"));

        const auto everything = "restore --everything " + id;
        harness::AmqpClient client(broker.amqp_port());
        client.delete_queue("orders");
        CHECK_THAT(on_terminal(everything + " --dry-run"),
                   Contains("to declare: queue orders") && !Contains("complete"));
        CHECK_THAT(into_pipe(everything + " --dry-run"), Contains(": complete"));
        CHECK_THAT(on_terminal(everything), Contains("Restored 1 definition and 2 messages") &&
                                                Contains("1 of 1 queue complete") &&
                                                !Contains("queue orders"));
        client.delete_queue("orders");
        CHECK_THAT(on_terminal(everything + " --verbose"),
                   Contains("2 messages into queue orders"));
    }

    schedule_tests::OtherDisk disk;
    harness::Broker broker{{.configuration = "hot_backup.min_free_space = 0\n"}};
};

}  // namespace

TEST_CASE_METHOD(Operator, "a terminal gets short reports of setup and of a whole restore") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the undo log and transient messages need RabbitMQ 3.13");
    }
    harness::AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    client.publish("", "orders", "persistent");
    client.send("", "orders", "transient", {.persistent = false});
    REQUIRE(client.next_event(std::chrono::minutes(1)));
    set_up();
    restore();
}

}  // namespace brief_output_cases
