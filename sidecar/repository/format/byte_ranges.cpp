#include "sidecar/repository/format/byte_ranges.hpp"

#include <algorithm>

namespace hot_backup {

std::vector<ByteRange> joined(std::vector<ByteRange> ranges) {
    std::ranges::sort(ranges, {}, &ByteRange::offset);
    std::vector<ByteRange> result;
    for (const ByteRange& range : ranges) {
        if (result.empty() || result.back().offset + result.back().size < range.offset) {
            result.push_back(range);
            continue;
        }
        ByteRange& last = result.back();
        last.size = std::max(last.size, range.offset + range.size - last.offset);
    }
    return result;
}

std::vector<ByteRange> gaps_between(const std::vector<ByteRange>& ranges, std::uint64_t begin,
                                    std::uint64_t end) {
    std::vector<ByteRange> gaps;
    for (const ByteRange& range : ranges) {
        if (const auto gap_end = std::min(range.offset, end); begin < gap_end) {
            gaps.push_back({begin, gap_end - begin});
        }
        begin = std::max(begin, range.offset + range.size);
    }
    if (begin < end) {
        gaps.push_back({begin, end - begin});
    }
    return gaps;
}

std::uint64_t total_size(const std::vector<ByteRange>& ranges) {
    std::uint64_t size = 0;
    for (const ByteRange& range : ranges) {
        size += range.size;
    }
    return size;
}

}  // namespace hot_backup
