// A recovery file in the place of a repository.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// If the path names a recovery file, replaces it with that file's destination, and takes its key
// and storage settings. Returns whether it did. Errors as of read_recovery_file().
bool use_recovery_file(RepositoryArguments& repository);
// For a command that has begun: also replaces keys_at_hand().
bool use_recovery_file_and_key(RepositoryArguments& repository, Output& output);

// The storage clients get the file's blocks as files in memory, and name those in their errors.
Error naming_recovery_file(const Error& error, const std::string& path);

// The identity of the file's broker, or of its newest successor up to that time. Empty without a
// file.
std::string broker_of_recovery_file(const RepositoryArguments& repository,
                                    std::optional<Timestamp> moment = {});

}  // namespace hot_backup
