// Verified rename: `restore --as-node` renames a node only after a drill has shown that it serves
// all its data under the new name.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/restore/restore.hpp"

namespace hot_backup {

// Runs the drill. Error usage: the node name is invalid, or the target is in use; failed: the
// release is unknown, or the drill found a difference. Also throws the errors of a drill.
Renaming proven_renaming(const Repository& repository, const std::string& id,
                         const RestoreArguments& arguments, Output& output);

// For a backup of a cluster, or of one of its members.
Error no_renaming_in_cluster();

// The checks that proven_renaming() makes before its drill.
void check_renaming(const Repository& repository, const std::string& id,
                    const RestoreArguments& arguments);

}  // namespace hot_backup
