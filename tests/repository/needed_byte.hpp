// Damage that has to be noticed. Any other byte of a pack may be one that was copied again.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <fstream>

namespace repository_test {

// Flips a bit in the middle of the largest file of the node. A second call mends it.
inline void flip_needed_bit(const hot_backup::Path& directory, const std::string& id) {
    const auto repository =
        hot_backup::Repository::open(hot_backup::posix_file_system(), directory);
    auto manifest =
        repository.read_manifest(repository.has_cluster(id) ? repository.parts_here(id).at(0) : id);
    hot_backup::FileEntry largest;
    while (auto entry = manifest.next_file()) {
        if (entry->kind == "data" && entry->size > largest.size) {
            largest = std::move(*entry);
        }
    }
    const auto& extent = largest.extents.at(largest.extents.size() / 2);
    const auto offset = static_cast<std::streamoff>(extent.offset + extent.stored_size() / 2);
    std::fstream pack(repository.pack_path(extent.pack.text()),
                      std::ios::in | std::ios::out | std::ios::binary);
    const auto byte = static_cast<char>(pack.seekg(offset).get() ^ 1);
    pack.seekp(offset).put(byte);
}

}  // namespace repository_test
