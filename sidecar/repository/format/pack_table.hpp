// Pack table: records which of its original bytes a trimmed pack still has.
// docs/internals/format.md, "Packs that were cut down".
//
// An archive includes only the extents that one backup needs. The rest of a pack is omitted and
// each extent keeps its offset, so manifests stay unchanged.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

class PackTable {
public:
    // `ranges` must be sorted and not adjacent. `original_size` is the pack's size before trimming.
    PackTable(std::vector<ByteRange> ranges, std::uint64_t original_size);
    // Reads the table that follows a trimmed pack's header. Returns nothing if it is corrupt.
    static std::optional<PackTable> read(OpenFile& file, std::uint64_t offset,
                                         std::uint32_t ranges);

    // The serialized table with its digest. In the pack, the ranges' bytes follow contiguously.
    std::string text() const;
    static std::uint64_t text_size(std::size_t ranges);

    const std::vector<ByteRange>& ranges() const noexcept { return ranges_; }
    std::uint64_t original_size() const noexcept { return original_size_; }
    // Maps original bytes to their offset from the first range; nothing if any byte was trimmed.
    std::optional<std::uint64_t> find(std::uint64_t offset, std::uint64_t size) const;

private:
    std::vector<ByteRange> ranges_;
    std::vector<std::uint64_t> places_;  // each range's offset after trimming
    std::uint64_t original_size_ = 0;
};

}  // namespace hot_backup
