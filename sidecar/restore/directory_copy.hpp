// A copy of a node's directory that RabbitMQ can be started on, made for that: the original stays
// as it is.
//
// It is what a backup of the node at its end would restore. What RabbitMQ writes for its next start
// only when it is stopped in order is left out, as that may be stale or half written, and it goes
// by the data then.
#pragma once

#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"
#include "sidecar/restore/node_directory.hpp"
#include "sidecar/restore/restore.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// Makes `target`, a directory that does not exist, with the repairs of `repaired`; the
// configuration stays where it is. Bytes are shared with the original where the file system can do
// that. `rabbitmq_version` is the node's. Error failed: it could not be read or written, somebody
// changed it meanwhile, or a link leads out of it.
RestoredNode copy_node_directory(const NodeDirectory& original, RepairedDirectory& repaired,
                                 const std::string& rabbitmq_version, const Path& target,
                                 const RestoreCallbacks& callbacks);

}  // namespace hot_backup
