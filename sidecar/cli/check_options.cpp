#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

void add_inspected_node(Parser& parser, CLI::App& command) {
    command
        .add_option("-n,--node", parser.arguments.node,
                    "The node to connect to (environment: RABBITMQ_NODENAME).")
        ->type_name("NODE")
        ->each([&parser](const std::string&) { parser.arguments.check.node_given = true; });
    parser.add_connection(command);
}

}  // namespace

void add_check(Parser& parser) {
    using namespace std::chrono_literals;
    auto& arguments = parser.arguments;
    auto* check = parser.add("check", "Check the node, settings, repository and last backup.",
                             Arguments::Command::check);
    add_inspected_node(parser, *check);
    check->add_flag("--offline", arguments.check.offline,
                    "Do not contact the node. Settings are read from the configuration files.");
    Parser::add_duration(
        *check, "--max-age", {0ms, 1s, 3650 * 24h, "1s to 3650d", "90min or 2d"},
        [&arguments](std::chrono::milliseconds age) {
            arguments.check.max_age = std::chrono::ceil<std::chrono::seconds>(age);
        },
        "Fail if the last good backup or copy is older than this. Default: 26h, or the "
        "schedule's interval plus 2h if that is longer.");
    check
        ->add_option("--rabbitmq-home", arguments.sandbox.rabbitmq_home,
                     "The RabbitMQ installation that checks the configuration files. Default: the "
                     "one on this machine.")
        ->type_name("DIR");
}

void add_status(Parser& parser) {
    add_inspected_node(parser,
                       *parser.add("status", "Show the repository, last backup and schedule.",
                                   Arguments::Command::status));
}

void add_unlock(Parser& parser) {
    parser.add("unlock", "Remove stale locks. Never removes a lock that may be in use.",
               Arguments::Command::unlock);
}

}  // namespace hot_backup
