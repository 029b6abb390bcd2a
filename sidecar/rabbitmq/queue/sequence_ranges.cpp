#include "sidecar/rabbitmq/queue/sequence_ranges.hpp"

#include "sidecar/base/big_endian.hpp"

#include <algorithm>

namespace hot_backup {

SequenceRanges::SequenceRanges(std::string_view bytes) {
    for (; bytes.size() >= 16; bytes.remove_prefix(16)) {
        add({load_big_endian<8>(bytes.data()), load_big_endian<8>(bytes.data() + 8)});
    }
}

void SequenceRanges::add(SequenceRange range) {
    if (!ranges_.empty() && range.first <= ranges_.back().end) {
        ranges_.back().end = std::max(ranges_.back().end, range.end);
    } else if (range.first < range.end) {
        ranges_.push_back(range);
    }
}

void SequenceRanges::add(const SequenceRanges& other) {
    auto added = other.ranges_;
    if (!added.empty() && !ranges_.empty() && added.front().first < ranges_.back().first) {
        added.append_range(ranges_);
        std::ranges::sort(added, {}, &SequenceRange::first);
        ranges_.clear();
    }
    for (const auto& range : added) {
        add(range);
    }
}

bool SequenceRanges::contains(std::uint64_t sequence) const {
    const auto range = std::ranges::upper_bound(ranges_, sequence, {}, &SequenceRange::end);
    return range != ranges_.end() && range->first <= sequence;
}

SequenceRanges SequenceRanges::within(SequenceRange span) const {
    SequenceRanges part;
    for (auto range = std::ranges::upper_bound(ranges_, span.first, {}, &SequenceRange::end);
         range != ranges_.end() && range->first < span.end; ++range) {
        part.add({std::max(range->first, span.first), std::min(range->end, span.end)});
    }
    return part;
}

std::uint64_t SequenceRanges::count() const {
    std::uint64_t count = 0;
    for (const auto& [first, end] : ranges_) {
        count += end - first;
    }
    return count;
}

std::string SequenceRanges::encoded() const {
    std::string bytes;
    for (const auto& [first, end] : ranges_) {
        append_big_endian(bytes, first, 8);
        append_big_endian(bytes, end, 8);
    }
    return bytes;
}

}  // namespace hot_backup
