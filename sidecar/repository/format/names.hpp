// Repository names: the names of a repository and of the files in it. docs/internals/format.md.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::string_view manifest_suffix = ".manifest";
inline constexpr std::string_view cluster_suffix = ".cluster";
inline constexpr std::string_view pack_suffix = ".pack";
inline constexpr std::string_view highest_id_file = "highest-id";

// What is in these says something of backups: in an encrypted repository it is encrypted.
inline constexpr std::array<std::string_view, 4> backup_directories{"manifests", "clusters",
                                                                    "packs", "marks"};

// Whether the place of a repository is in a store and not on a disk: s3://BUCKET/PREFIX. It is kept
// as text, since no path of the operating system leads there.
bool is_in_store(const Path& place);

// A repository's path from `/` on, whatever the working directory of who reads it, without dots and
// without a slash at its end. Error usage when it is empty.
Path absolute_directory(const Path& directory);

// The names in a directory that end in `suffix`, without it.
std::vector<std::string> list_by_suffix(FileSystem& file_system, const Path& directory,
                                        std::string_view suffix);

}  // namespace hot_backup
