// A backup of one member is not among the cluster's, so those must still get what its logs have.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

namespace this_node_cases {

namespace {

std::string run_on(const harness::Broker& node, const std::string& command) {
    const auto result = node.shell("rabbitmq-hot-backup " + command, harness::default_deadline);
    CAPTURE(command, result.output, result.error_output);
    REQUIRE(result.exit_code == 0);
    return result.output;
}

}  // namespace

TEST_CASE("a backup of one member hides neither a purge nor logged messages from the others") {
    harness::skip_without_undo_log();
    const harness::Cluster cluster(2, {.configuration = "hot_backup.undo_log = true\n"
                                                        "hot_backup.message_log.queues = ^logged\n"
                                                        "hot_backup.schedule = 0 0 1 1 *\n"});
    const auto& member = cluster.at(0);
    const auto& other = cluster.at(1);
    for (const auto* node : {&member, &other}) {
        harness::await_undo_log(*node, "#{problem := none, spool_bytes := B} when B > 0");
    }
    harness::AmqpClient client(member.amqp_port());
    client.declare_queue("orders");
    client.declare_queue("logged");
    run_on(other, "create");
    const auto since = hot_backup::to_text(hot_backup::now());
    client.publish("", "orders", "purged");
    client.purge_queue("orders");
    client.publish("", "logged", "consumed");
    REQUIRE(client.get("logged") == "consumed");

    run_on(member, "create --this-node");

    // The member itself now has the purge in two backups.
    const auto& asked = cluster.at(GENERATE(0U, 1U));
    run_on(asked, "undo orders");
    CHECK(client.get("orders") == "purged");
    CHECK(client.get("orders") == std::nullopt);
    run_on(asked, "restore --queue logged --since " + since);
    CHECK(client.get("logged") == "consumed");
    CHECK(client.get("logged") == std::nullopt);
}

}  // namespace this_node_cases
