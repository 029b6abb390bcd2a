// Responsiveness: detects a network share whose server is gone, without hanging on it.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// Whether the file system of the location answers within a few seconds, if only with an error.
// True for object storage, whose requests have their own timeouts.
bool is_responsive(const Path& location);

// Error failed unless it is responsive.
void require_responsive(const Path& location);

}  // namespace hot_backup
