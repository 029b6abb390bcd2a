// Byte ranges: tracks which bytes of a pack are needed and which are not.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <map>

namespace hot_backup {

using RangesByPack = std::map<std::string, std::vector<ByteRange>>;

// Sorts the ranges and merges those that touch.
std::vector<ByteRange> joined(std::vector<ByteRange> ranges);

// The gaps in [begin, end) between `ranges`, which must come from joined().
std::vector<ByteRange> gaps_between(const std::vector<ByteRange>& ranges, std::uint64_t begin,
                                    std::uint64_t end);

std::uint64_t total_size(const std::vector<ByteRange>& ranges);

}  // namespace hot_backup
