// Flow capture: stores a node's queue counters in its backup. docs/internals/protocol.md,
// `flow_stream`.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/contents/queue_flow.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

namespace hot_backup {

// Call it before the flush: the image must not have a message that had already left its queue.
NodeFlow capture_flow(Broker& broker);

// Writes no file if nothing is known.
void write_flow(BackupWriter& writer, const NodeFlow& flow);

}  // namespace hot_backup
