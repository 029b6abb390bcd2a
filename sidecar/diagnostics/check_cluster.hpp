// Cluster check: whether the backups of a cluster survive the loss of a node.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// Object storage, or a network file system.
bool is_remote_storage(const Path& location);

CheckResult check_member_setup(const MemberSetup& setup);

}  // namespace hot_backup
