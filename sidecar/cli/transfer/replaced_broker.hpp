// Replaced brokers: `restore latest --everything` stops where that may mean the wrong broker.
#pragma once

#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

#include <string>

namespace hot_backup {

// Error usage: the target was backed up before its restore, and so became `latest` itself.
void reject_restore_of_replacement(const RestoreArguments& arguments, const BackupOrigin& chosen,
                                   const RestoreEnvironment& environment, Output& output);

// Error usage: another broker than the target has taken the place of this identity.
void reject_restore_of_predecessor(const RestoreArguments& arguments, const std::string& identity,
                                   const RestoreEnvironment& environment, Output& output);

}  // namespace hot_backup
