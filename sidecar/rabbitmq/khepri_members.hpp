// Khepri's members: the nodes that the metadata store's Raft files name. With Khepri, RabbitMQ does
// not keep `cluster_nodes.config` up to date.
//
// Membership changes in the log and the headers of snapshots hold each member as the external term
// {rabbitmq_metadata, Node}. The files are searched, not replayed, so a node that has left the
// cluster is named until the log is truncated.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace hot_backup {

// The directory of Khepri's Raft files, relative to a node's data directory.
inline constexpr std::string_view khepri_directory = "coordination";

class KhepriMemberScanner {
public:
    // Takes the next piece of a file. Pieces may end anywhere.
    void scan(std::string_view piece);
    const std::set<std::string>& nodes() const noexcept { return nodes_; }

private:
    std::string unscanned_;
    std::set<std::string> nodes_;
};

}  // namespace hot_backup
