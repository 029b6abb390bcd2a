// `verify` of an encrypted repository: runs the checks that need no key.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/encryption/key_source.hpp"

namespace hot_backup {

// Of the repository that there is no key for: compares the stored bytes of all files with their
// digests, and says that nobody looked inside.
// Error damaged: some are not what was written.
ExitCode verify_stored(const NoKey& reason, Output& output);

}  // namespace hot_backup
