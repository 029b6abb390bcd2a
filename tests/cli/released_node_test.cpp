// The files that nodes of released versions kept, read by this build's plugin: 075ae25.tar.xz,
// 1.4.0.tar.xz and 82e2428.tar.xz, which released_1_3_test.cpp and released_1_4_test.cpp describe.
#include "sidecar/base/shell_word.hpp"
#include "tests/cli/released.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace released_node_cases {
namespace {

using nlohmann::json;

const std::string stored_identity = "rabbitmq-cluster-id-DFkq11fHxyjNEkrLaNI9aQ";

// An empty node with those files. It has no other key than the one in its secrets directory.
struct UpgradedNode {
    cli_test::Released sample{"075ae25", "repository-075ae25"};
    harness::Broker broker{{.data = sample.path() / "beside",
                            .node = "a@localhost",
                            .repository = sample.path() / "node"}};

    std::string text_of(const std::string& expression) const {
        return broker.eval(expression).as<erlang::Binary>()->bytes;
    }

    void check_known_repositories() const {
        const std::string path = R"((<<"/tmp/hb-case.rboC4N/a/repo">>))";
        CHECK(text_of("{ok, Id} = rabbit_hot_backup_repositories:known" + path + ", Id.") ==
              "4099cd99-a551-4c93-b77b-fcd9e20ef072");
        CHECK(text_of("rabbit_hot_backup_repositories:master_key" + path + '.') ==
              "1:bec9ad3d638c117d278b18927364f6b0");
    }

    // The destination is set only while the record is read.
    void check_last_copy() const {
        CHECK(text_of(R"(
            application:set_env(rabbitmq_hot_backup, copy_to, "/tmp/hb-case.rboC4N/copy"),
            {copied, Id, _} = rabbit_hot_backup_last_copy:read(),
            application:set_env(rabbitmq_hot_backup, copy_to, none),
            Id.)") == "20270103T174402.496Z");
    }

    void check_earlier_identity() const {
        harness::wait_for("the stored identity in the log", [&] {
            return broker.log().find("has changed from " + stored_identity) != std::string::npos;
        });
    }

    void check_list_of_events() const {
        // `undo` reads only the backups of the node's own identity.
        broker.eval(
            "ets:insert(rabbit_hot_backup_identity, {identity, "
            "(rabbit_hot_backup_identity:current())#{id := <<\"" +
            stored_identity + "\">>}}).");
        const auto listed = broker.shell(
            "TZ=UTC rabbitmq-hot-backup undo --no-backup --json --since 2027-01-03T17:44:37Z",
            harness::default_deadline);
        INFO(listed.output << listed.error_output << broker.end_of_log());
        REQUIRE(listed.exit_code == 0);
        const auto expected =
            events_in(harness::read_file(sample.path() / "expected/events.jsonl"));
        REQUIRE(expected.size() == 6);
        CHECK(events_in(listed.output) == expected);
    }

    static std::vector<json> events_in(const std::string& output) {
        std::vector<json> events;
        std::istringstream lines(output);
        for (std::string text; std::getline(lines, text);) {
            if (auto line = json::parse(text); line.contains("event")) {
                for (const auto* newer_field : {"routine", "undo_incomplete"}) {
                    CHECK_FALSE(line.value(newer_field, false));
                    line.erase(newer_field);
                }
                events.push_back(std::move(line));
            }
        }
        return events;
    }
};

// The node of 1.4.0 with all its data. After its last backup, three messages of 5,000 bytes were
// routed to the queues `left` and `right`, and `left` was purged. So only the spool has that event,
// and its messages are shared records.
struct RestartedNode {
    cli_test::Released sample{"1.4.0", "repository-1.4.0"};
    harness::Broker broker{{.data = sample.path() / "data",
                            .node = "a@localhost",
                            .repository = sample.path() / "repository"}};

    // The settings stay, and leave the global parameter.
    void check_runtime_settings() const {
        CHECK(broker.eval("rabbit_runtime_parameters:value_global(hot_backup).")
                  .is_atom("not_found"));
        CHECK(
            broker.eval("maps:get(<<\"transient_messages\">>, rabbit_hot_backup_parameter:read()).")
                .is_atom("true"));
    }

    // The record names the repository's original path. A node without a record gives no warning.
    void check_recovery_record() const {
        CHECK_THAT(erlang::to_string(broker.eval("rabbit_hot_backup_recovery:review().")),
                   Catch::Contains("outdated by a change of the destination."));
    }

    void check_spooled_purge() const {
        const auto undone = broker.shell("rabbitmq-hot-backup undo left --since 2027-01-04T00:00Z",
                                         harness::default_deadline);
        INFO(undone.output << undone.error_output << broker.end_of_log());
        REQUIRE(undone.exit_code == 0);
        harness::AmqpClient client(broker.amqp_port());
        for (const char letter : {'a', 'b', 'c'}) {
            CHECK(client.get("left") == std::string(5000, letter));
        }
        CHECK_FALSE(client.get("left"));
    }
};

}  // namespace

TEST_CASE_METHOD(UpgradedNode, "a node reads the key and the records that version 1.3.0 stored") {
    check_known_repositories();
    check_last_copy();
    check_earlier_identity();
    check_list_of_events();
}

TEST_CASE("a node reads the data files and the recovery record that version 1.4.0 stored") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{4, 2, 5}) {
        harness::skip("the data directory is of RabbitMQ 4.2.5");
    }
    const RestartedNode node;
    node.check_runtime_settings();
    node.check_recovery_record();
    node.check_spooled_purge();
}

TEST_CASE("the recovery commands that versions 1.4.0 and 2.0.0 printed restore their messages") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the sample's messages are restored into RabbitMQ 3.13 or later");
    }
    const std::string commit = GENERATE("82e2428", "a84ff31");
    CAPTURE(commit);
    const cli_test::Released sample(commit, "repository-" + commit);
    const harness::Broker broker;
    const auto restored = broker.shell("cd " + hot_backup::shell_word(sample.path()) + " && " +
                                           harness::read_file(sample.path() / "expected/command"),
                                       harness::default_deadline);
    INFO(restored.output << restored.error_output << broker.end_of_log());
    REQUIRE(restored.exit_code == 0);
    for (const std::string queue : {"classic", "quorum", "stream"}) {
        CAPTURE(queue);
        harness::AmqpClient client(broker.amqp_port());
        harness::ConsumeOptions from_start;
        if (queue == "stream") {
            from_start.arguments = {{"x-stream-offset", {std::string("first")}}};
        }
        client.consume(queue, 100, from_start);
        std::ifstream expected(sample.path() / "expected" / (queue + ".jsonl"));
        int count = 0;
        for (std::string line; std::getline(expected, line); ++count) {
            const auto delivery = client.next_delivery(harness::default_deadline);
            REQUIRE(delivery);
            CHECK(delivery->body == json::parse(line).at("body").get<std::string>());
        }
        CHECK(count == 50);
    }
}

}  // namespace released_node_cases
