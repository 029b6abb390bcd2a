// Raft group: inspects and changes the membership of Khepri, the stream coordinator or a quorum
// queue.
#pragma once

#include "sidecar/lost_nodes/cluster_rpc.hpp"

namespace hot_backup::cluster_recovery {

inline constexpr const char* khepri_group = "rabbitmq_metadata";
inline constexpr const char* stream_coordinator_group = "rabbit_stream_coordinator";

class RaftGroup {
public:
    // `name` is the registered name of its servers.
    RaftGroup(ClusterRpc& rpc, std::string name) : rpc_(rpc), name_(std::move(name)) {}

    // Needs no leader.
    Nodes members_known_to(const std::string& node);
    // Returns a view for each of `nodes` that runs a server.
    std::vector<ServerView> views(const Nodes& nodes);
    // Returns the booted nodes whose server was deleted by an interrupted apply().
    Nodes emptied(Nodes nodes);
    // `limit` applies to each step.
    void apply(const GroupPlan& plan, std::chrono::milliseconds limit);
    // Commits a command through the server on `node`. Returns the leader's node.
    std::string commit(const std::string& node, const Term& command);
    // Like commit(), but does not wait. Commands stay in order unless the leader changes.
    void send(const std::string& node, const Term& command);

private:
    Term server(const std::string& node) const;
    ServerView view_of(const std::string& node);
    void force(const std::string& node);
    void rejoin(const std::string& through, const std::string& node);
    Nodes members_known_to_leader(const std::string& through);

    ClusterRpc& rpc_;
    std::string name_;
};

}  // namespace hot_backup::cluster_recovery
