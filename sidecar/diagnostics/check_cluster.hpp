// Cluster check: whether the backups of a cluster survive the loss of a node.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

struct MemberSetup {
    std::string node;
    bool has_classic_queues = false;
    bool has_backups_elsewhere = false;  // a remote or shared repository, or copies
    bool schedule_needs_all_nodes = false;
};

// Everything but `has_backups_elsewhere`. The node runs the plugin.
MemberSetup ask_for_member_setup(const erlang::NodeOptions& node);

// Object storage, or a network file system.
bool is_remote_storage(const Path& location);

CheckResult check_member_setup(const MemberSetup& setup);

}  // namespace hot_backup
