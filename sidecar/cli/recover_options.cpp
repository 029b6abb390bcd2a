#include "sidecar/cli/parser.hpp"

namespace hot_backup {

void bind_recover(CLI::App& command, RecoverArguments& arguments) {
    using namespace std::chrono_literals;
    auto& request = arguments.request;
    command.add_option("--lost", request.lost, "A node that is permanently lost.")
        ->type_name("NODE")
        ->required();
    command.add_flag("--dry-run", request.dry_run, "Print the steps, and change nothing.");
    add_duration(
        command, "--wait", {1s, 0s, 1h, "0s to 1h", "30s or 5min"},
        [&request](std::chrono::milliseconds time) { request.wait = time; },
        "How long to wait for the surviving nodes to start. Default: 1min.");
    command
        .add_option("-n,--node", arguments.node.name,
                    "A surviving node (environment: RABBITMQ_NODENAME).")
        ->type_name("NODE");
    add_connection(command, arguments.node.credentials);
    add_json(command, "Print JSON Lines: steps, summary, errors.");
}

}  // namespace hot_backup
