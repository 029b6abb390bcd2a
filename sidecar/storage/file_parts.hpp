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

// Leaves of the file only these parts, which are in order, one behind the other. `content` is the
// file as it is mapped. Returns the new size.
std::uint64_t keep_only(const Descriptor& file, std::string_view content,
                        const std::vector<FilePart>& parts, const Path& path);

}  // namespace hot_backup
