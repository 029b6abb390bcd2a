// Node rename: gives a restored node another name. Its files contain Erlang terms, so a VM without
// a broker rewrites them: rabbit_hot_backup_rename.erl.
#pragma once

#include "sidecar/sandbox/sandbox.hpp"

namespace hot_backup {

// An exception from `interrupt` terminates the VM. Use only on the main thread (child_process.hpp).
Renaming renaming(const std::string& from, const std::string& to, const SandboxOptions& options,
                  const std::function<void()>& interrupt);

}  // namespace hot_backup
