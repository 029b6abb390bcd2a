// Stream group: inspects and changes the replicas of one stream, through a working stream
// coordinator. No step deletes a surviving replica's files.
#pragma once

#include "sidecar/lost_nodes/declared_queue.hpp"

namespace hot_backup::cluster_recovery {

class StreamGroup {
public:
    // `coordinator` is a node with a member of the stream coordinator. `limit` applies to each
    // step.
    StreamGroup(ClusterRpc& rpc, std::string coordinator, const DeclaredQueue& queue, Nodes lost,
                std::chrono::milliseconds limit);

    // Empty if the coordinator does not know the stream.
    Nodes members();
    void remove_lost();
    // Unregisters a stream that has no surviving replica.
    void unregister();
    // The leader's pid. Throws Error unless it and all surviving replicas are running.
    Term running_writer();

private:
    struct Member {
        std::string node;
        Term pid;
        bool writer = false;
    };

    std::vector<Member> read_members();
    void change_member(const std::string& node, std::initializer_list<const char*> commands,
                       bool stays);
    void demote_writer();

    ClusterRpc& rpc_;
    std::string coordinator_;
    Term id_;
    Nodes declared_;
    Nodes lost_;
    std::chrono::milliseconds limit_;
};

}  // namespace hot_backup::cluster_recovery
