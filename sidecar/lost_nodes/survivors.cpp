#include "sidecar/lost_nodes/survivors.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/lost_nodes/raft_group.hpp"
#include "sidecar/rabbitmq/node_name.hpp"

#include <algorithm>

namespace hot_backup::cluster_recovery {
namespace {

// A busy epmd still lists a node that has just ended.
constexpr std::chrono::seconds epmd_lag{1};
// A lost machine may never answer, and the survivors' boot gives up after five minutes.
constexpr std::chrono::seconds epmd_time_limit{4};

[[noreturn]] void throw_not_started(const std::string& node) {
    throw Error(ErrorCode::failed, "RabbitMQ has not started on " + node,
                "If it is stopped or paused, restart the node. Then run the command again.");
}

Term mnesia_info(ClusterRpc& rpc, const std::string& node, const char* item) {
    return rpc.call(node, "mnesia", "system_info", {atom(item)});
}

bool can_connect(ClusterRpc& rpc, const std::string& from, const std::string& node) {
    return from == node ||
           rpc.call(from, "net_kernel", "connect_node", {atom(node)}).is_atom("true");
}

// This also finds a node with another cookie.
bool is_listed_by_epmd(ClusterRpc& rpc, const std::string& node) {
    const auto reply =
        rpc.attempt(rpc.entry(), "net_adm", "names", {atom(host_of(node))}, epmd_time_limit);
    const auto name = rpc.local("erlang", "atom_to_list", {atom(node.substr(0, node.find('@')))});
    return element_at(reply, 0).is_atom("ok") &&
           std::ranges::any_of(elements_of(element_at(reply, 1)),
                               [&](const Term& entry) { return element_at(entry, 0) == name; });
}

Survivors khepri_survivors(ClusterRpc& rpc, const Nodes& lost) {
    if (!rpc.is_registered(rpc.entry(), khepri_group)) {
        throw_not_started(rpc.entry());
    }
    RaftGroup khepri(rpc, khepri_group);
    Survivors found{true, {rpc.entry()}, khepri.members_known_to(rpc.entry())};
    // The connected nodes include survivors that an interrupted run has expelled.
    auto candidates = nodes_of(rpc.local("erlang", "nodes"));
    candidates.insert(found.members.begin(), found.members.end());
    for (const auto& node : without(candidates, lost)) {
        if (can_connect(rpc, rpc.entry(), node) && rpc.is_registered(node, khepri_group)) {
            auto members = khepri.members_known_to(node);
            if (found.members.contains(node) || members.contains(rpc.entry())) {
                found.nodes.insert(node);
                found.members.merge(members);
            }
        }
    }
    return found;
}

Survivors mnesia_survivors(ClusterRpc& rpc) {
    if (!mnesia_info(rpc, rpc.entry(), "is_running").is_atom("yes")) {
        throw_not_started(rpc.entry());
    }
    return {false, nodes_of(mnesia_info(rpc, rpc.entry(), "running_db_nodes")),
            nodes_of(mnesia_info(rpc, rpc.entry(), "db_nodes"))};
}

}  // namespace

bool uses_khepri(ClusterRpc& rpc) {
    // Reading a feature flag any earlier would initialize the registry ahead of the boot.
    if (!rpc.local("rabbit_ff_registry", "is_registry_initialized").is_atom("true")) {
        throw_not_started(rpc.entry());
    }
    return rpc
        .local("rabbit_feature_flags", "is_enabled", {atom("khepri_db"), atom("non_blocking")})
        .is_atom("true");
}

Survivors find_survivors(ClusterRpc& rpc, const Nodes& lost) {
    auto found = uses_khepri(rpc) ? khepri_survivors(rpc, lost) : mnesia_survivors(rpc);
    found.nodes = without(found.nodes, lost);
    require_survivors(found.members, found.nodes, lost);
    return found;
}

void require_lost(ClusterRpc& rpc, const Nodes& observers, const Nodes& lost) {
    for (const auto& node : lost) {
        const auto sees = [&](const std::string& from) { return can_connect(rpc, from, node); };
        retry_for(epmd_lag, [&] {
            if (is_listed_by_epmd(rpc, node) || std::ranges::any_of(observers, sees)) {
                throw Error(ErrorCode::failed, node + " is named as lost, but it is running",
                            "Omit --lost " + shell_word(node) +
                                " to keep the node, or stop it. A node that has just failed may "
                                "appear to run for about a minute.");
            }
        });
    }
}

std::vector<std::pair<std::string, std::string>> waiting_tables(ClusterRpc& rpc,
                                                                const Survivors& survivors) {
    std::vector<std::pair<std::string, std::string>> waiting;
    for (const auto& table : elements_of(mnesia_info(rpc, rpc.entry(), "tables"))) {
        const auto info = [&](const std::string& node, const char* item) {
            return rpc.call(node, "mnesia", "table_info", {table, atom(item)});
        };
        const auto copies = nodes_of(info(rpc.entry(), "all_nodes"));
        // Loading a durable table from a RAM node would empty it.
        const auto on_disk = nodes_of(info(rpc.entry(), "disc_copies"));
        const auto sources = among(on_disk.empty() ? copies : on_disk, survivors.nodes);
        const auto waits = [&](const std::string& node) {
            return info(node, "where_to_read").is_atom("nowhere");
        };
        if (!sources.empty() && !without(copies, survivors.nodes).empty() &&
            std::ranges::all_of(sources, waits)) {
            waiting.emplace_back(text_of(table),
                                 sources.contains(rpc.entry()) ? rpc.entry() : *sources.begin());
        }
    }
    return waiting;
}

Nodes booting_nodes(ClusterRpc& rpc, const Nodes& nodes) {
    Nodes booting;
    for (const auto& node : nodes) {
        const auto state = rpc.call(node, "rabbit_boot_state", "get");
        if (state.is_atom("stopped") || state.is_atom("stopping")) {
            throw_not_started(node);
        }
        if (!state.is_atom("ready")) {
            booting.insert(node);
        }
    }
    return booting;
}

void forget_lost(ClusterRpc& rpc, const Survivors& survivors, const Nodes& lost) {
    for (const auto& node : among(survivors.members, lost)) {
        if (survivors.khepri) {
            rpc.local("rabbit_node_monitor", "notify_left_cluster", {atom(node)});
        } else {
            rpc.local("rabbit_mnesia", "forget_cluster_node", {atom(node), atom("false")});
        }
    }
}

}  // namespace hot_backup::cluster_recovery
