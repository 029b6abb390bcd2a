// Available memory: what this process and its children can still use, on the host and in a cgroup.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>

namespace hot_backup {

// The least of the kernel's MemAvailable and of what each enclosing cgroup (v1 or v2) has left. The
// page cache counts as available. Unreadable limits are ignored. `root` has proc/ and sys/.
std::uint64_t available_memory(const Path& root = "/");

}  // namespace hot_backup
