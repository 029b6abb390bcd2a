// Peer command: has a member of a cluster run this program on its own repository.
// docs/internals/protocol.md, "Commands on other nodes".
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/repository/format/cluster_manifest.hpp"

namespace hot_backup {

struct PeerCommand {
    std::vector<std::string> arguments;
    std::chrono::seconds timeout{60};
};

struct PeerResult {
    Json lines = Json::array();  // what it printed, without progress and the error
    std::optional<Error> error = {};
};

// Runs it on the node of `part`, through the member `entry`. Error unreachable: one of the two does
// not answer, or lacks the plugin.
PeerResult run_on_peer(const erlang::NodeOptions& entry, const ClusterPart& part,
                       const PeerCommand& command);

}  // namespace hot_backup
