// Reads files that are somebody's last copy and leaves no trace in them: not even the time of the
// last access changes, where the system lets us ask for that (as their owner, or as root).
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/storage/file_system.hpp"

#include <sys/stat.h>

#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

// For reading; a symbolic link is not followed. Error failed, with what to do.
Descriptor open_noatime(const Path& path);
std::string read_noatime(const Path& path);
// The names in a directory, in byte order.
std::vector<std::string> list_noatime(const Path& directory);

// Visits all that is below `directory`, what holds others before them, by its path within. What
// cannot be read is an error, or passed over.
enum class Unreadable { error, passed_over };
void walk_noatime(
    const Path& directory,
    const std::function<void(const std::string& path, const struct stat& status)>& visit,
    Unreadable unreadable = Unreadable::error);

}  // namespace hot_backup
