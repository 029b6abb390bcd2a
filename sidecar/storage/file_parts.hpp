// File editing: removes byte ranges from a file in place.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace hot_backup {

struct FilePart {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
    bool operator==(const FilePart&) const = default;
};

// Compacts the file to the sorted `parts`, stored contiguously. `content` is the file's memory
// mapping. Returns the new size.
std::uint64_t keep_only(const Descriptor& file, std::string_view content,
                        const std::vector<FilePart>& parts, const Path& path);

}  // namespace hot_backup
