// Tagged backup: finds the backup that --tag selects.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/repository/lineage/lineage.hpp"

namespace hot_backup {

// The last eligible backup that has all wanted tags, and is of the wanted source and time. Error
// not_found: there is none; damaged: a later one may be meant, but it or its tags cannot be read.
const BackupOrigin& last_tagged(const Repository& repository, const RepositoryOrigins& origins,
                                const BackupArguments& wanted,
                                const std::function<bool(const BackupOrigin&)>& is_eligible);

}  // namespace hot_backup
