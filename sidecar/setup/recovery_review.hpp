// Recovery review: notices that the recovery command, or a file that it needs, has changed.
//
// Each node records what the command depends on. docs/reference/setup-rules.md, "When it is
// outdated".
#pragma once

#include "sidecar/broker/node_control.hpp"
#include "sidecar/repository/format/data_identity.hpp"
#include "sidecar/setup/setup_recovery.hpp"

namespace hot_backup {

// Runs on the node: what the operator has to keep now.
RecoveryInstructions present_instructions(NodeControl& node, const std::string& identity);

struct RecoveryReview {
    std::string warning;  // empty: what the operator keeps is current
    bool has_new_key = false;
};

// Runs on the node. Updates the record, and leaves a note in a destination that it has left.
// `data` is the node's.
RecoveryReview review_recovery(NodeControl& node, const DataIdentity& data, const Path& record);

// Records at `location` that newer backups of this data are in `destination`. Does nothing if it
// has no backup of that data.
void leave_move_note(const std::string& location, const DataIdentity& data,
                     const std::string& destination);

}  // namespace hot_backup
