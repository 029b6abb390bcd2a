// Repository pin: ties a node to the repository at a path by remembering its UUID and, if it is
// encrypted, its newest master key.
//
// An unmounted disk leaves an empty directory, no directory, or stale files below the mount point.
// A new repository there would fill the wrong disk while the operator believed the backups were
// safe.
#pragma once

#include "sidecar/backup/backup.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Opens the repository or initializes it, whatever a node remembers.
Repository open_unpinned_repository(FileSystem& file_system, const BackupRequest& request);

// Opens the repository, or initializes one if the node remembers none. Error not_found: the
// remembered one is gone, and the request allows no new one; failed: it lacks the pinned master
// key.
Repository open_pinned_repository(FileSystem& file_system, const BackupRequest& request,
                                  const NodeDescription& node);

// Has the node remember the repository after a backup. A failure is only a warning.
void pin_repository(Broker& broker, const Repository& repository, const NodeDescription& node,
                    std::vector<std::string>& warnings);

}  // namespace hot_backup
