// Cluster RPC: calls RabbitMQ's own functions on any node, through one connection. It does not use
// the plugin, which has not started on a node that waits for its lost peers.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/lost_nodes/recovery_plan.hpp"

namespace hot_backup::cluster_recovery {

using erlang::atom;
using erlang::Term;
using Terms = std::vector<Term>;

inline constexpr std::chrono::milliseconds rpc_time_limit{30'000};

class ClusterRpc {
public:
    explicit ClusterRpc(const erlang::NodeOptions& options) : connection_(options) {}

    // The node that is connected.
    const std::string& entry() const noexcept { return connection_.node(); }

    // Returns {badrpc, Reason} if the call fails. Error unreachable: the connection is lost.
    Term attempt(const std::string& node, const char* module, const char* function,
                 Terms arguments = {}, std::chrono::milliseconds limit = rpc_time_limit);
    // Like attempt(), but throws Error failed for {badrpc, _}, {error, _} and {timeout, _}.
    Term call(const std::string& node, const char* module, const char* function,
              Terms arguments = {});
    Term local(const char* module, const char* function, Terms arguments = {}) {
        return call(entry(), module, function, std::move(arguments));
    }
    bool exports(const char* module, const char* function, std::uint64_t arity);
    bool is_registered(const std::string& node, const std::string& process);

private:
    erlang::NodeConnection connection_;
};

// Repeats `action` while it throws Error failed, and rethrows that after `limit`.
void retry_for(std::chrono::milliseconds limit, const std::function<void()>& action);

// These throw Error failed if the term has another shape.
Term element_at(const Term& term, std::size_t position);
Term value_at(const Term& term, std::string_view key);
Terms elements_of(const Term& term);
std::vector<std::pair<Term, Term>> pairs_of(const Term& term);
std::uint64_t number_of(const Term& term);
// The text of an atom or a binary.
std::string text_of(const Term& term);
// The nodes in a list of nodes or Raft server IDs, or in the keys of a map.
Nodes nodes_of(const Term& term);

}  // namespace hot_backup::cluster_recovery
