// What an operator and the applications do in the tests of `recover`.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace recover_tests {

struct OffSite {
    schedule_tests::OtherDisk disk;
    std::string copies = disk.path / "copies";
    std::string recover = "recover " + copies;
};

// Runs `rabbitmq-hot-backup ARGUMENTS` on the node's machine, and returns all that it prints.
inline std::string type(const harness::Broker& node, const std::string& arguments, int status = 0) {
    const auto result = node.shell("export TMPDIR=$HOME; rabbitmq-hot-backup " + arguments,
                                   std::chrono::minutes(10));
    auto printed = result.output + result.error_output;
    INFO(arguments << '\n' << printed);
    REQUIRE(result.exit_code == status);
    return printed;
}

// Like `setup`, but without the time for its drill.
inline void schedule_copies(const harness::Broker& node, const std::string& destination,
                            const std::string& schedule = "@yearly") {
    harness::set_hot_backup(node, "retention.keep_daily", "7");
    harness::set_hot_backup(node, "copy_to.retention.keep_daily", "30");
    harness::set_hot_backup(node, "drill.schedule", "@weekly");
    harness::set_hot_backup(node, "copy_to", destination);
    harness::set_hot_backup(node, "schedule", schedule);
    type(node, "run-now");
}

inline std::vector<std::string> numbered(const std::string& name, int count) {
    std::vector<std::string> bodies;
    bodies.reserve(static_cast<std::size_t>(count));
    for (int number = 0; number < count; ++number) {
        bodies.push_back(name + std::to_string(number));
    }
    return bodies;
}

inline void publish_all(const harness::Broker& node, const std::string& queue,
                        const std::vector<std::string>& bodies) {
    harness::AmqpClient client(node.amqp_port());
    client.declare_queue(queue);
    for (const auto& body : bodies) {
        client.publish("", queue, body);
    }
}

inline std::vector<std::string> take_all(const harness::Broker& node, const std::string& queue) {
    harness::AmqpClient client(node.amqp_port());
    std::vector<std::string> bodies;
    while (auto body = client.get(queue)) {
        bodies.push_back(std::move(*body));
    }
    harness::await_depth(node, queue, 0);
    return bodies;
}

// RabbitMQ's own export, in a fixed order. Of the global parameters, it omits those that say which
// broker this is; the cluster's name is compared whether or not it is the default.
inline nlohmann::json export_of(const harness::Broker& node) {
    const auto text = node.eval(R"(iolist_to_binary(rabbit_json:encode(
        (rabbit_definitions:all_definitions())#{name => rabbit_nodes:cluster_name()})).)");
    auto definitions = nlohmann::json::parse(text.as<erlang::Binary>()->bytes);
    auto& globals = definitions.at("global_parameters").get_ref<nlohmann::json::array_t&>();
    std::erase_if(globals, [](const nlohmann::json& parameter) {
        const std::string name = parameter.at("name");
        return name == "internal_cluster_id" || name == "cluster_name" ||
               name.starts_with("hot_backup_standby");
    });
    for (auto& list : definitions) {
        if (list.is_array()) {
            std::ranges::sort(list.get_ref<nlohmann::json::array_t&>());
        }
    }
    return definitions;
}

inline void check_same_export(const nlohmann::json& expected, const harness::Broker& node) {
    CHECK(nlohmann::json::diff(expected, export_of(node)) == nlohmann::json::array());
}

}  // namespace recover_tests
