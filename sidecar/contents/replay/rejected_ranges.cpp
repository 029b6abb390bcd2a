#include "sidecar/contents/replay/rejected_ranges.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace hot_backup {

void RejectedRanges::select(const Digest& block) {
    if (selected_ == nullptr ||
        std::memcmp(selected_->first.data(), block.bytes.data(), block.bytes.size()) != 0) {
        current_.insert(previous_.extract(block.bytes));
        selected_ = &*current_.try_emplace(block.bytes).first;
    }
}

void RejectedRanges::add(Range range) {
    // Enough for the header of a record, but not for a header and a message.
    constexpr std::uint32_t max_gap = 32;
    auto& ranges = selected_->second;
    const auto next = std::ranges::upper_bound(ranges, range.begin, {}, &Range::begin);
    if (next != ranges.begin() && range.begin <= std::prev(next)->end + max_gap) {
        std::prev(next)->end = std::max(std::prev(next)->end, range.end);
    } else {
        ranges.insert(next, range);
    }
}

bool RejectedRanges::contains(Range range) const {
    const auto& ranges = selected_->second;
    const auto next = std::ranges::upper_bound(ranges, range.begin, {}, &Range::begin);
    return next != ranges.begin() && range.end <= std::prev(next)->end;
}

void RejectedRanges::begin_pass() {
    previous_ = std::exchange(current_, {});
    selected_ = nullptr;
}

}  // namespace hot_backup
