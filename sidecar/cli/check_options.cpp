#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

CLI::Option* add_inspected_node(CLI::App& command, NodeArguments& node) {
    auto* option = command.add_option("-n,--node", node.name,
                                      "The node to connect to (environment: RABBITMQ_NODENAME).");
    add_connection(command, node.credentials);
    return option->type_name("NODE");
}

}  // namespace

void bind_check(CLI::App& command, CheckArguments& arguments) {
    using namespace std::chrono_literals;
    add_repository(command, arguments.repository);
    add_inspected_node(command, arguments.node)->each([&arguments](const std::string&) {
        arguments.request.node_given = true;
    });
    command.add_flag("--offline", arguments.request.offline,
                     "Do not contact the node. Settings are read from the configuration files.");
    add_duration(
        command, "--max-age", {0ms, 1s, 3650 * 24h, "1s to 3650d", "90min or 2d"},
        [&arguments](std::chrono::milliseconds age) {
            arguments.request.max_age = std::chrono::ceil<std::chrono::seconds>(age);
        },
        "Fail if the last good backup or copy is older than this. Default: 26h, or the "
        "schedule's interval plus 2h if that is longer.");
    command
        .add_option("--rabbitmq-home", arguments.request.rabbitmq_home,
                    "The RabbitMQ installation that checks the configuration files. Default: the "
                    "one on this machine.")
        ->type_name("DIR");
}

void bind_status(CLI::App& command, StatusArguments& arguments) {
    add_repository(command, arguments.repository);
    add_inspected_node(command, arguments.node);
}

void bind_unlock(CLI::App& command, UnlockArguments& arguments) {
    add_repository(command, arguments.repository);
}

}  // namespace hot_backup
