// Another name for a restored node. Its files are full of Erlang's terms, so a VM without a broker
// in it writes them anew: rabbit_hot_backup_rename.erl.
#pragma once

#include "sidecar/sandbox/sandbox.hpp"

namespace hot_backup {

// What `interrupt` throws ends the VM. To be used on the main thread (child_process.hpp).
Renaming renaming(const std::string& from, const std::string& to, const SandboxOptions& options,
                  const std::function<void()>& interrupt);

}  // namespace hot_backup
