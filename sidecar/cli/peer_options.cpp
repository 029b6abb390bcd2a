#include "sidecar/cli/peer_options.hpp"

namespace hot_backup {
namespace {

// Returns --allow-missing.
CLI::Option* add_peer_access(CLI::App& command, PeerArguments& peers) {
    add_value(command, "-n,--node", "NODE", peers.node.name,
              "The cluster member through which the others are reached. Default: the local "
              "node.")
        ->each([&peers](const std::string&) { peers.node_given = true; });
    add_connection(command, peers.node.credentials);
    command.add_option("--peer-repository", peers.expected_repository)->group("");
    return add_value(command, "--allow-missing", "NODE", peers.allow_missing,
                     "Skip this node if it is down or has lost its part. Can be repeated.")
        ->allow_extra_args(false);
}

}  // namespace

void add_this_node(CLI::App& command, PeerArguments& peers) {
    auto* flag = command.add_flag("--this-node", peers.this_node,
                                  "Change a cluster backup only in this repository.");
    add_peer_access(command, peers)->excludes(flag);
}

CLI::Option* add_all_nodes(CLI::App& command, PeerArguments& peers,
                           const std::string& description) {
    auto* flag = command.add_flag("--all-nodes", peers.all_nodes, description);
    add_peer_access(command, peers)->needs(flag);
    return flag;
}

}  // namespace hot_backup
