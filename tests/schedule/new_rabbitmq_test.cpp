// Runs "Upgrade RabbitMQ" of docs/upgrade.md from its text. Restarting a node on another release
// from conda-forge stands in for apt.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/reader.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <array>

namespace new_rabbitmq_cases {
namespace {

using namespace harness;
using namespace schedule_tests;

constexpr const char* old_release = "3.13.7";
constexpr const char* new_release = "4.2.5";
// Each queue is named after its type.
constexpr std::array queues{"classic", "quorum"};

// The recipe's headings, and the one that follows it.
constexpr std::array headings{"Upgrade RabbitMQ", "2. Upgrade each node", "3. Finish and check",
                              "Go back to the old version", "Upgrade the plugin"};
enum Step : std::uint8_t { prepare, upgrade_node, finish, go_back };

void skip_without_releases() {
    if (rabbitmq_of_mirrored_queues() != old_release ||
        tested_version() != hot_backup::RabbitmqVersion{4, 2, 5}) {
        skip("the upgrade is from RabbitMQ 3.13.7 to 4.2.5");
    }
}

BrokerOptions old_machine() {
    auto options = readers_machine();
    options.release = old_release;
    return options;
}

void follow(Step step, Broker& node) {
    const auto home = find_release(new_release).home;
    Reader reader;
    reader.examples = {{"/opt/rabbitmq_server-4.2.5", home},
                       {"/opt/erlang-27", home.parent_path() / "erlang"}};
    reader.stand_ins = {
        {"sudo systemctl stop rabbitmq-server", [&] { node.stop(); }},
        {"sudo apt install rabbitmq-server=4.2.5-1", [&] { node.upgrade(new_release); }},
        {"sudo apt install --allow-downgrades rabbitmq-server=3.13.7-1",
         [&] { node.upgrade(old_release); }}};
    reader.follow(passage("upgrade.md", headings.at(step), headings.at(step + 1U)), node,
                  node.directory());
}

// With the RabbitMQ that the node runs now.
Result type(const Broker& node, const std::string& words, int status = 0) {
    auto result = node.shell("rabbitmq-hot-backup " + words, std::chrono::minutes(8));
    INFO(words << '\n' << result.output << result.error_output);
    CHECK(result.exit_code == status);
    return result;
}

void publish(const Broker& node, int first, int last) {
    for (const std::string queue : queues) {
        AmqpClient(node.amqp_port())
            .declare_queue(queue, {.arguments = {{"x-queue-type", {queue}}}});
        publish_orders(node, queue, first, last);
    }
}

void purge(const Broker& node) {
    for (const auto* queue : queues) {
        AmqpClient(node.amqp_port()).purge_queue(queue);
    }
}

void expect_all_orders(const Broker& node, int count) {
    for (const auto* queue : queues) {
        expect_orders(node, queue, count);
    }
}

bool uses_khepri(const Broker& node) {
    return node.eval("rabbit_feature_flags:is_enabled(khepri_db).").is_atom("true");
}

}  // namespace

TEST_CASE("a node upgrades RabbitMQ as the manual says, and goes back") {
    skip_without_releases();
    const OtherDisk disk;
    Broker node(old_machine());
    publish(node, 1, 10);
    type(node, "setup --copy-to " + (disk.path / "copies").string());
    follow(prepare, node);
    publish(node, 11, 20);
    follow(upgrade_node, node);
    CHECK_FALSE(uses_khepri(node));
    publish(node, 21, 30);
    follow(finish, node);
    CHECK(uses_khepri(node));

    publish(node, 31, 40);
    purge(node);
    type(node, "undo classic quorum");
    expect_all_orders(node, 40);

    // Of the old backup, only the drill needs the old version.
    CHECK_THAT(type(node, "verify latest --tag before-upgrade --boot", 1).error_output,
               Catch::Contains("the backup is from 3.13.7"));
    // The undo has already delivered these messages once.
    type(node, "restore latest --tag before-upgrade --everything --missing");
    expect_all_orders(node, 10);

    follow(go_back, node);
    CHECK(node.version() == hot_backup::RabbitmqVersion{3, 13, 7});
    type(node, "run-now");
    expect_all_orders(node, 10);
}

TEST_CASE("a cluster upgrades RabbitMQ node by node, and its backups continue") {
    skip_without_releases();
    const OtherDisk disk;
    Cluster cluster(3, old_machine());
    auto& first = cluster.at(0);
    publish(first, 1, 10);
    type(first, "setup --no-continuous --copy-to " + (disk.path / "copies").string());
    follow(prepare, first);
    // This accident is undone only after the upgrade.
    publish(first, 11, 20);
    purge(first);

    for (std::size_t number = 0; number < cluster.size(); ++number) {
        auto& node = cluster.at(number);
        const auto& other = cluster.at((number + 1) % cluster.size());
        node.stop();
        const auto previous = page_of(other).at("last_backup").at("id");
        type(other, "run-now");
        const auto page = page_of(other);
        CHECK(page.at("last_backup").at("id") != previous);
        CHECK(codes_in(page.at("problems")).contains("member_down"));
        // Only the first node has the record of the drill.
        CHECK_FALSE(codes_in(page.at("problems")).contains("no_drill"));

        follow(upgrade_node, node);
        cluster.wait_until_whole();
        type(node, "run-now");
        CHECK(page_of(node).at("verdict") == "protected");
    }
    follow(finish, first);
    CHECK(uses_khepri(first));
    type(first, "undo classic quorum");
    expect_all_orders(first, 20);
}

}  // namespace new_rabbitmq_cases
