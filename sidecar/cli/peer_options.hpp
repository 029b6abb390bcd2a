// Peer options: which nodes of a cluster a maintenance command applies to, and how to reach them.
#pragma once

#include "sidecar/cli/invocation.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {

// For a command that applies to all nodes unless --this-node is given.
void add_this_node(CLI::App& command, PeerArguments& peers);
// For a command that applies to one repository unless --all-nodes is given. Returns that flag.
CLI::Option* add_all_nodes(CLI::App& command, PeerArguments& peers, const std::string& description);

template <class Options>
void validate_backup_change(const CLI::App&, Options& arguments) {
    check_backup_choice(arguments.backup);
    auto& peers = arguments.peers;
    const auto& from_plugin = arguments.backup.node_state;
    peers.is_node_repository = !arguments.repository.given || from_plugin;
    if (from_plugin) {
        peers.node.name = from_plugin->node;
        peers.node_given = true;
    }
}

template <class Options>
CommandTraits peer_traits(const Options& arguments) {
    return {.node = arguments.peers.node};
}

}  // namespace hot_backup
