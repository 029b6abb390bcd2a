// Whether a node works in a directory.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/storage/file_system.hpp"

#include <sys/types.h>

#include <optional>

namespace hot_backup {

// Marks a directory as used by a node until the descriptor is closed. Unlike a process, the lock is
// visible from every container of the machine. Empty if the directory cannot be locked.
Descriptor mark_as_used(const Path& directory);

// The evidence that a node uses `directory` (without symbolic links), such as "process 4242":
//
// - an Erlang VM has files open below it, even deleted ones or under another path;
// - RabbitMQ's pid file beside it names a VM whose open files this user may not inspect;
// - it is marked as used.
std::optional<std::string> node_that_uses(const Path& directory);

// The Erlang VMs of the directory's owner whose open files this user may not inspect.
std::vector<pid_t> uninspectable_machines(const Path& directory);

}  // namespace hot_backup
