// Neighbours: checks whether the other nodes of a cluster are running, before a restore. A node
// with old state beside members with newer state resurrects what they deleted, and wins elections
// that discard what they confirmed.
#pragma once

#include "erlang_port/tls_tunnel.hpp"
#include "sidecar/base/timestamp.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct Neighbour {
    enum class State {
        down,      // not running
        unknown,   // its state cannot be determined
        apart,     // running alone, without any of the nodes being restored
        restored,  // running from the same cluster backup, whose restore is still in progress
        member,    // running in the cluster, which is unchanged or has advanced
    };
    std::string node;
    State state = State::unknown;
    std::string reason;       // why the state is `unknown`
    bool is_running = false;  // for `unknown`: epmd lists the node, but it cannot be queried
    std::vector<std::string> members = {};  // of its cluster, including itself
    std::string served_identity = {};       // of its data; empty until RabbitMQ and the plugin run
};

// "down", "unknown", "apart", "restored", "member".
std::string_view to_string(Neighbour::State state);

struct NeighbourQuestion {
    std::vector<std::string> restored;  // the nodes that are being restored
    std::string cluster_backup;         // the backup that their parts belong to, or empty
    // When one of them was restored from that backup before.
    std::optional<Timestamp> restored_before;
    // When each node was last restored from it, by the repository's log.
    std::map<std::string, Timestamp> logged_restores;
    std::string cookie;  // empty: unavailable; `no_cookie` has the reason
    std::string no_cookie;
    std::optional<erlang::TlsOptions> tls;  // none: unencrypted distribution
    erlang::HostLookup lookup;
    std::function<void()> interrupt;  // called often, by several threads; throws to end the wait
};

// Queries all nodes concurrently, within a few seconds. Results are in the order of `nodes`.
std::vector<Neighbour> ask_neighbours(const std::vector<std::string>& nodes,
                                      const NeighbourQuestion& question);

struct NeighbourRules {
    bool beside_cluster = false;                 // no node blocks the restore
    bool require_down = true;                    // an unreachable node blocks it
    std::vector<std::string> assumed_down = {};  // applies only to nodes of unknown state
};

// The running neighbours, unless they are known to be apart or restored from the same backup.
std::vector<Neighbour> blocking_neighbours(std::vector<Neighbour> neighbours,
                                           const NeighbourRules& rules);

// Parses the node names in `cluster_nodes.config` of a RabbitMQ data directory.
std::vector<std::string> nodes_in(std::string_view erlang_text);

}  // namespace hot_backup
