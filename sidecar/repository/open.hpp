// Repository locations: selects the storage that holds a repository, a directory or object storage.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

// The file system for a repository at this place: a store for its address, else the disk.
// It lives as long as the program does. Error usage: no store can be at such a place.
FileSystem& storage_of(const Path& place);

// Repository::open() there.
Repository open_repository(const Path& place);

// Lets object storage keep manifests and annotations on the local disk. For the beginning of the
// program. `is_routine`: it may run each minute, so it looks for abandoned uploads only once a day.
void enable_object_cache(bool is_routine);

// What is asked while a store keeps us waiting, and throws when the program is interrupted. A call
// goes on for some seconds yet, since what was begun has to be cleaned up in the store, too. For
// the beginning of the program.
void interrupt_storage_by(std::function<void()> throw_if_interrupted);

}  // namespace hot_backup
