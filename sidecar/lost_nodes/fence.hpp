// Fence: keeps lost nodes from connecting to the survivors, whose Raft leaders they would depose.
//
// Each member expects a random cookie from a fenced node. It records that in a data file
// (rabbitmq/data_files.hpp), so a reset or a restore of an earlier backup ends it;
// rabbit_hot_backup_fence applies it at each start. The file has a line "NODE VERSION
// fenced|admitted" for each node, and the highest version wins.
#pragma once

#include "sidecar/lost_nodes/cluster_rpc.hpp"

#include <map>

namespace hot_backup::cluster_recovery {

class Fence {
public:
    // Merges what these running members have recorded. `rpc` outlives it.
    Fence(ClusterRpc& rpc, const Nodes& members);

    Nodes fenced() const;
    // Both take effect with apply().
    void add(const std::string& node) { set(node, true); }
    void admit(const std::string& node) { set(node, false); }
    // Brings all members up to date.
    void apply();
    // Why the fence may not hold when a member restarts.
    std::vector<std::string> weaknesses(bool khepri);

private:
    struct Entry {
        std::uint64_t version = 0;
        bool is_fenced = false;
        auto operator<=>(const Entry&) const = default;
    };
    struct File {
        std::string path;
        std::string text;
    };

    void set(const std::string& node, bool is_fenced);

    ClusterRpc& rpc_;
    std::map<std::string, File> files_;  // by member
    std::map<std::string, Entry> entries_;
};

// The booted node of `rpc`, and the members that it is connected to.
Nodes connected_members(ClusterRpc& rpc);

// Admits the fenced nodes that provably know none of the members, and returns them. `access`
// connects to one directly.
Nodes admit_empty_nodes(ClusterRpc& rpc,
                        const std::function<erlang::NodeOptions(const std::string&)>& access);

}  // namespace hot_backup::cluster_recovery
