// Byte ranges: tracks which bytes of a pack are needed and which are not.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <map>

namespace hot_backup {

using RangesByPack = std::map<std::string, std::vector<ByteRange>>;

// In order, and those that touch as one.
std::vector<ByteRange> joined(std::vector<ByteRange> ranges);

// What joined() ranges leave out, from `begin` up to `end`.
std::vector<ByteRange> gaps_between(const std::vector<ByteRange>& ranges, std::uint64_t begin,
                                    std::uint64_t end);

std::uint64_t total_size(const std::vector<ByteRange>& ranges);

}  // namespace hot_backup
