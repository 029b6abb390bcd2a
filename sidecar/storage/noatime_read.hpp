// No-atime read: reads files that may be the last copy without modifying them. Even the access time
// is preserved where the system permits it (for the owner or root).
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
// Fills `bytes`. Error failed, also if the file ends before.
void read_noatime_at(const Descriptor& file, const Path& path, std::uint64_t offset,
                     std::string& bytes);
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
