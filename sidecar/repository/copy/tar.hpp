// Tar format: the parts of an archive (POSIX.1-2001, "pax") for regular files and directories,
// owned by root and readable only by the owner. The caller writes the content between the parts.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

struct TarEntry {
    std::string path;  // at most 99 bytes; of a directory it ends in a slash
    std::uint64_t size = 0;
    Timestamp mtime;
};

// What stands before the content. A size of 8 GiB or more, which a plain header cannot hold, is in
// an extended one before it.
std::string tar_header(const TarEntry& entry);
// How many zeros follow a content of `size` bytes.
std::uint64_t tar_padding(std::uint64_t size);
// What stands at the end of the archive.
std::string tar_end();

}  // namespace hot_backup
