// Stream group: inspects and changes the replicas of one stream, through a working stream
// coordinator. No step deletes a surviving replica's files.
#pragma once

#include "sidecar/recovery/declared_queue.hpp"

namespace hot_backup::cluster_recovery {

class StreamGroup {
public:
    // `coordinator` is a node with a member of the stream coordinator.
    StreamGroup(ClusterRpc& rpc, std::string coordinator, const DeclaredQueue& queue, Nodes lost);

    // Empty if the coordinator does not know the stream.
    Nodes members();
    // `limit` applies to each election.
    void remove_lost(std::chrono::milliseconds limit);
    // For a stream without a surviving replica.
    void unregister(std::chrono::milliseconds limit);
    // The leader's pid. Throws Error unless it and all surviving replicas are running.
    Term running_writer();

private:
    struct Member {
        std::string node;
        Term pid;
        bool writer = false;
    };

    std::vector<Member> read_members();
    Term member_command(const char* name, const std::string& node) const;
    void submit(const char* name, const std::string& node);
    void demote_writer();

    ClusterRpc& rpc_;
    std::string coordinator_;
    Term id_;
    Nodes declared_;
    Nodes lost_;
};

}  // namespace hot_backup::cluster_recovery
