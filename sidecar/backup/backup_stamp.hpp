// Backup stamp: gives a new backup its place in the history of the node's data.
// docs/internals/format.md, "Identity and timeline".
#pragma once

#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

namespace hot_backup {

struct StampProposal {
    std::uint64_t sequence = 0;
    std::string foreign_backup;  // on the node's timeline, but not made by it; empty: none
};

// Looks at the node's last backups in the repository. The node has to record the sequence number
// before the backup is published, and to start a new timeline if there is a foreign backup.
StampProposal propose_stamp(const Repository& repository, const BackupWriter& writer,
                            const NodeState& node);

}  // namespace hot_backup
