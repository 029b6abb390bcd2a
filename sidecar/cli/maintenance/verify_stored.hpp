// `verify` of an encrypted repository: runs the checks that need no key.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/encryption/key_source.hpp"

namespace hot_backup {

// Compares the stored bytes of all files with their digests, and reports that the encrypted
// contents were not checked. Error damaged: a digest differs.
ExitCode verify_stored(const NoKey& reason, Output& output);

}  // namespace hot_backup
