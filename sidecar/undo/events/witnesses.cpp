#include "sidecar/undo/events/witnesses.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// Each tap of a classic queue reads the clock, and counts positions, for itself.
bool is_same_event(const RemovalEvent& one, const RemovalEvent& other) {
    constexpr std::chrono::seconds between_taps{5};
    if (one.discard || one.kind != other.kind || one.type != other.type) {
        return false;
    }
    if (one.type == QueueType::quorum) {
        return one.to == other.to && one.position == other.position;
    }
    return one.messages == other.messages && std::chrono::abs(one.to - other.to) < between_taps;
}

void add_witness(RemovalEvent& event, const RemovalEvent& other) {
    // Without a count, the messages are only an estimate.
    if (!event.messages) {
        event = other;
        return;
    }
    event.is_expiry = event.is_expiry || other.is_expiry;
    event.after = std::max(event.after, other.after);
    if (event.declaration.empty()) {
        event.declaration = other.declaration;
    }
    event.locate = [first = event.locate, second = other.locate] {
        auto preferred = first();
        if (preferred.result.gaps.empty()) {
            return preferred;
        }
        auto fallback = second();
        const bool is_better = fallback.result.gaps.empty() || fallback.count > preferred.count;
        return is_better ? fallback : preferred;
    };
}

}  // namespace

std::vector<ResultGap> common_gaps(const std::vector<ResultGap>& first,
                                   const std::vector<ResultGap>& second) {
    std::vector<ResultGap> common;
    for (const auto& gap : first) {
        for (const auto& other : second) {
            if (gap.from <= other.to && other.from <= gap.to) {
                common.push_back(
                    {std::max(gap.from, other.from), std::min(gap.to, other.to), gap.cause});
            }
        }
    }
    return common;
}

// Both are in the order of time, so equal purges in quick succession pair up correctly.
void merge_events(std::vector<RemovalEvent>& known, std::vector<RemovalEvent> others) {
    std::ranges::sort(known, {}, &RemovalEvent::to);
    std::ranges::sort(others, {}, &RemovalEvent::to);
    for (auto& event : known) {
        const auto same = std::ranges::find_if(
            others, [&](const RemovalEvent& other) { return is_same_event(event, other); });
        if (same != others.end()) {
            add_witness(event, *same);
            others.erase(same);
        }
    }
    known.append_range(std::views::as_rvalue(others));
}

}  // namespace hot_backup
