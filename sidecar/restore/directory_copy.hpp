// Directory copy: creates a bootable copy of a node's directory, leaving the original unchanged.
//
// The copy equals a restored backup of the node's final state. Files that RabbitMQ writes only at a
// clean shutdown are omitted, because they may be stale or incomplete; RabbitMQ then recovers from
// the data.
#pragma once

#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"
#include "sidecar/restore/node_directory.hpp"
#include "sidecar/restore/restore.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// Creates the directory `target`, which must not exist, with the repairs of `repaired`. The
// configuration is not copied. Data is shared with the original if the file system supports it.
// `rabbitmq_version` is the node's. Error failed: a read or write failed, the original changed
// during the copy, or a link points outside it.
RestoredNode copy_node_directory(const NodeDirectory& original, RepairedDirectory& repaired,
                                 const std::string& rabbitmq_version, const Path& target,
                                 const RestoreCallbacks& callbacks);

}  // namespace hot_backup
