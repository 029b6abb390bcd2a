// `restore --target-dir --dry-run`: runs the checks that precede a restore, and reports what it
// would do. It writes nothing, and does not read the backup's data: that is what `verify` is for.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>

namespace hot_backup {

// Prints the plan for one node and returns it as JSON. Throws what the restore would throw before
// its first write. `target` is --target-dir, or for a cluster a directory in it.
OrderedJson dry_run_restore(const Repository& repository, const std::string& id, const Path& target,
                            const RestoreArguments& arguments, Output& output);

}  // namespace hot_backup
