// What would remain of an off-site copy if all machines were lost at one moment.
#pragma once

#include <filesystem>
#include <set>

namespace ordinary {

// The relative paths of all files and directories. Empty if one disappeared during the listing.
std::set<std::filesystem::path> names_below(const std::filesystem::path& directory);

// Copies a repository while nodes write to it, with the names that it had at one moment. Packs are
// hard links, so both paths must be on one file system.
void take_snapshot(const std::filesystem::path& repository, const std::filesystem::path& snapshot);

}  // namespace ordinary
