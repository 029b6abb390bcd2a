// Recovery review: notices that the recovery command, or a file that it needs, has changed.
//
// Each node records what the command depends on. docs/reference/setup-rules.md, "When it is
// outdated".
#pragma once

#include "sidecar/broker/node_control.hpp"
#include "sidecar/repository/format/data_identity.hpp"

namespace hot_backup {

// Runs on the node. Updates the record, and leaves a note in a destination that it has left.
// Returns the warning for the operator, or an empty string. `data` is the node's.
std::string review_recovery(NodeControl& node, const DataIdentity& data, const Path& record);

// Records at `location` that newer backups of this data are in `destination`. Does nothing if it
// has no backup of that data.
void leave_move_note(const std::string& location, const DataIdentity& data,
                     const std::string& destination);

}  // namespace hot_backup
