#include "tests/replay/site.hpp"

#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace replay_tests {

namespace fs = std::filesystem;
using harness::wait_for;

Site::Site() {
    const std::string key = directory_ / "key";
    REQUIRE(harness::run_cli({"key", "generate", "--key-file", key}).exit_code == 0);
    const harness::BrokerOptions options{
        .configuration = harness::wal_size_setting(1'000'000) +
                         "hot_backup.message_log.queues = ^log[.]\n"
                         "hot_backup.encryption.key_file = " +
                         key + "\n",
        .cookie = "REPLAY",
        .await = false,
        .repository = directory_ / "repository"};
    auto with_protocols = options;
    with_protocols.plugins = {"rabbitmq_amqp1_0", "rabbitmq_management", "rabbitmq_mqtt",
                              "rabbitmq_shovel", "rabbitmq_stomp"};
    with_protocols.configuration +=
        "mqtt.listeners.tcp.1 = 127.0.0.1:" + std::to_string(mqtt_port()) +
        "\nstomp.listeners.tcp.1 = 127.0.0.1:" + std::to_string(stomp_port()) + "\n";
    nodes_.emplace_back(with_protocols);
    while (std::getenv("HOT_BACKUP_TEST_CLUSTER") != nullptr && nodes_.size() < 3) {
        nodes_.emplace_back(options);
    }
    for (auto& node : nodes_) {
        node.await();
        if (&node != &front()) {
            harness::join(node, front().node());
        }
    }
    await_cluster();
    auto filler = transfer_tests::of_type("quorum");
    filler.arguments.push_back({"x-max-length", {1}});
    harness::AmqpClient(front().amqp_port()).declare_queue("filler", filler);
}

harness::CliResult Site::attempt(Texts arguments) {
    if (std::ranges::count(arguments, "--repository") == 0) {
        arguments.insert(arguments.end(), {"--repository", front().repository()});
    }
    arguments.insert(arguments.end(), {"--key-file", directory_ / "key", "--json"});
    return harness::run_cli(arguments, front().client_options(), 3 * patience);
}

harness::CliResult Site::run(const Texts& arguments) {
    auto result = attempt(arguments);
    CAPTURE(arguments, result.line("error").dump(), result.error_output);
    REQUIRE(result.exit_code == 0);
    return result;
}

std::string Site::back_up(Texts options) {
    options.insert(options.begin(), {"create", "--node", front().node(), "--retry-lock", "3min"});
    for (auto& node : nodes_) {
        if (!node.running()) {
            options.insert(options.end(), {"--allow-missing", node.node()});
        }
    }
    return run(options).line("summary").at("backup");
}

void Site::set(const std::string& setting, const std::string& value) {
    harness::set_hot_backup(front(), setting, value);
}

void Site::await_status(const std::string& pattern) {
    for (const auto& node : nodes_) {
        harness::await_message_log(node, pattern);
    }
}

void Site::await_idle_schedule() {
    wait_for("the schedule", patience,
             [&] { return std::ranges::all_of(nodes_, schedule_tests::is_idle); });
}

void Site::start_stopped_nodes() {
    for (auto& node : nodes_) {
        if (!node.running()) {
            node.start();
        }
    }
    await_cluster();
}

void Site::await_cluster() {
    for (auto& node : nodes_) {
        node.await();
    }
    for (const auto& node : nodes_) {
        wait_for("the cluster", patience,
                 [&] { return harness::running_members(node) == nodes_.size(); });
    }
}

std::vector<fs::path> Site::write_ahead_logs() {
    std::vector<fs::path> logs;
    for (auto& node : nodes_) {
        for (const auto& file :
             fs::directory_iterator(node.data_directory() / "quorum" / node.node())) {
            if (node.running() && file.path().extension() == ".wal") {
                logs.push_back(file);
            }
        }
    }
    return logs;
}

void Site::await_links() {
    if (exists(front().data_directory() / "rabbitmq_metadata/hot_backup_spool")) {
        wait_for("the links to the write-ahead logs", patience, [&] {
            return std::ranges::all_of(write_ahead_logs(), [](const fs::path& log) {
                std::error_code error;
                return hard_link_count(log, error) > 1 && !error;
            });
        });
    }
}

void Site::roll_over() {
    const auto old = write_ahead_logs();
    harness::AmqpClient client(front().amqp_port());
    wait_for("the rollover", patience, [&] {
        await_links();
        const auto current = write_ahead_logs();
        const auto running = std::ranges::count_if(nodes_, &harness::Broker::running);
        if (std::ssize(current) != running) {
            return false;
        }
        if (std::ranges::find_first_of(current, old) == current.end()) {
            return true;
        }
        client.publish("", "filler", std::string(100'000, '.'));
        return false;
    });
    await_links();
}

Site& site() {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("the message log needs RabbitMQ 3.13 or later");
    }
    static Site shared;
    return shared;
}

int rounds() {
    return harness::is_soak() ? 10 : 1;
}

const char* on_cluster_in_turn(std::size_t index) {
    return harness::has_turn(index, 5) ? "" : "[single_node]";
}

}  // namespace replay_tests
