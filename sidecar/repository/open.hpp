// Repository locations: selects the storage that holds a repository, a directory or object storage.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

// The file system for a repository location: object storage for a storage URL, otherwise the disk.
// It lives until the process exits. Error usage: invalid storage location.
FileSystem& storage_of(const Path& place);

// Calls Repository::open() on storage_of(place).
Repository open_repository(const Path& place);

// Enables the local disk cache for manifests and annotations in object storage. Call at startup.
// `is_routine`: the command may run every minute, so it checks for abandoned uploads only daily.
void enable_object_cache(bool is_routine);

// Sets the interrupt check that is polled while waiting for object storage. Requests continue for a
// few seconds after an interrupt, so that unfinished work can be cleaned up. Call at startup.
void interrupt_storage_by(std::function<void()> throw_if_interrupted);

}  // namespace hot_backup
