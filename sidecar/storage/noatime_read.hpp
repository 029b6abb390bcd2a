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

// Opens a file for reading, without following a symbolic link. Error failed.
Descriptor open_noatime(const Path& path);
std::string read_noatime(const Path& path);
// Fills `bytes`. Error failed, also if the file ends before.
void read_noatime_at(const Descriptor& file, const Path& path, std::uint64_t offset,
                     std::string& bytes);
// The names in a directory, in byte order.
std::vector<std::string> list_noatime(const Path& directory);

// The walk visits everything below `directory` by its relative path, parents first. An unreadable
// entry either throws or is skipped.
enum class Unreadable { error, passed_over };
void walk_noatime(
    const Path& directory,
    const std::function<void(const std::string& path, const struct stat& status)>& visit,
    Unreadable unreadable = Unreadable::error);

}  // namespace hot_backup
