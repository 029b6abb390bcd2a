// Repository locations: selects the storage that holds a repository, a directory or object storage.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

// The file system for a repository location: object storage for a storage URL, otherwise the disk.
// It lives until close_object_storage(). Error usage: invalid storage location.
FileSystem& storage_of(const Path& place);

// Whether a lock in object storage could not be released. Other writers on this machine ignore it
// once this process has ended.
bool has_abandoned_locks();

// Forgets what was read from object storage, and disables its disk cache. Only a lasting
// repository may be open. The connections include the credentials, and what is known about the
// bucket's features.
enum class StoreConnections { keep, close };
void close_object_storage(StoreConnections connections);

// Calls Repository::open() on storage_of(place), with keys_for(place).
Repository open_repository(const Path& place);

// As open_repository(), but close_object_storage() spares its storage as long as it exists.
std::shared_ptr<const Repository> open_lasting_repository(const Path& place);

// As open_repository(), for a location that the node no longer uses: it may have had either of
// the node's keys.
Repository open_former_repository(const Path& place);

// Enables the local disk cache for manifests and annotations in object storage. Call at startup.
// `is_routine`: the command may run every minute, so it checks for abandoned uploads only daily.
void enable_object_cache(bool is_routine);

// Sets the interrupt check that is polled while waiting for object storage. Requests continue for a
// few seconds after an interrupt, so that unfinished work can be cleaned up. Call at startup.
void interrupt_storage_by(std::function<void()> throw_if_interrupted);

}  // namespace hot_backup
