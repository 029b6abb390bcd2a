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
    // `ranges` in order, none next to another; `original_size` is that of the pack before.
    PackTable(std::vector<ByteRange> ranges, std::uint64_t original_size);
    // What comes behind the header of such a pack. Nothing when it is not what was written.
    static std::optional<PackTable> read(OpenFile& file, std::uint64_t offset,
                                         std::uint32_t ranges);

    // As it is written, with its digest. The bytes of the ranges follow, back to back.
    std::string text() const;
    static std::uint64_t text_size(std::size_t ranges);

    const std::vector<ByteRange>& ranges() const noexcept { return ranges_; }
    std::uint64_t original_size() const noexcept { return original_size_; }
    // Where these original bytes are, counted from the first range; nothing where one is left out.
    std::optional<std::uint64_t> find(std::uint64_t offset, std::uint64_t size) const;

private:
    std::vector<ByteRange> ranges_;
    std::vector<std::uint64_t> places_;  // of each range
    std::uint64_t original_size_ = 0;
};

}  // namespace hot_backup
