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
        down,      // it does not run
        unknown,   // nobody can tell
        apart,     // it runs alone, without any of the nodes that are restored
        restored,  // it runs from the same backup of the cluster, and has not gone on without them
        member,    // it runs, and the cluster is what it was or has gone on
    };
    std::string node;
    State state = State::unknown;
    std::string reason;       // of `unknown`
    bool is_running = false;  // of `unknown`: its epmd lists it, but it cannot be asked
};

// "down", "unknown", "apart", "restored", "member".
std::string_view to_string(Neighbour::State state);

struct NeighbourQuestion {
    std::vector<std::string> restored;  // the nodes that are being restored
    std::string cluster_backup;         // of which they are parts; else empty
    // When one of them was restored from that backup before.
    std::optional<Timestamp> restored_before;
    // When each node was last restored from it, by the repository's log.
    std::map<std::string, Timestamp> logged_restores;
    std::string cookie;  // empty: there is none, because of `no_cookie`
    std::string no_cookie;
    std::optional<erlang::TlsOptions> tls;  // none: they talk plainly
    erlang::HostLookup lookup;
    std::function<void()> interrupt;  // called often, by several threads; throws to end the wait
};

// All at the same time, in some seconds; the result is in their order.
std::vector<Neighbour> ask_neighbours(const std::vector<std::string>& nodes,
                                      const NeighbourQuestion& question);

struct NeighbourRules {
    bool beside_cluster = false;                 // no node blocks the restore
    bool require_down = false;                   // an unreachable node blocks it
    std::vector<std::string> assumed_down = {};  // applies only to nodes of unknown state
};

// Those that run, unless they are known to be apart or restored from the same backup.
std::vector<Neighbour> blocking_neighbours(std::vector<Neighbour> neighbours,
                                           const NeighbourRules& rules);

// The nodes that a file of RabbitMQ lists, `cluster_nodes.config` in a data directory.
std::vector<std::string> nodes_in(std::string_view erlang_text);

}  // namespace hot_backup
