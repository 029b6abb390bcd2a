// Claim set: a sorted multiset in which each element can be claimed once. It needs four more bytes
// for each element.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

namespace hot_backup {

template <class Element>
class ClaimSet {
public:
    ClaimSet() = default;
    // `poll` is called now and then while the elements are sorted.
    ClaimSet(std::deque<Element> elements, const std::function<void()>& poll)
        : elements_(std::move(elements)), claimed_(elements_.size() + 1) {
        constexpr std::uint64_t comparisons_between_polls = std::uint64_t{1} << 22;
        std::uint64_t comparisons = 0;
        std::sort(elements_.begin(), elements_.end(), [&](const auto& left, const auto& right) {
            if (++comparisons % comparisons_between_polls == 0) {
                poll();
            }
            return left < right;
        });
    }

    // The number of elements, including claimed ones.
    std::size_t size() const noexcept { return elements_.size(); }

    // Claims and returns the lowest unclaimed element in [first, last]; null if there is none.
    const Element* claim(const Element& first, const Element& last) {
        auto at = static_cast<std::size_t>(
            std::lower_bound(elements_.begin(), elements_.end(), first) - elements_.begin());
        while (claimed_[at] != 0) {
            claimed_[at] += claimed_[at + claimed_[at]];
            at += claimed_[at];
        }
        if (at == elements_.size() || last < elements_[at]) {
            return nullptr;
        }
        claimed_[at] = 1;
        return &elements_[at];
    }
    const Element* claim(const Element& wanted) { return claim(wanted, wanted); }

private:
    std::deque<Element> elements_;
    // For each element and the end: 0 if it is unclaimed, or else how many from there on are known
    // to be claimed. This keeps a run of a million equal elements from costing quadratic time.
    std::vector<std::uint32_t> claimed_ = {0};
};

}  // namespace hot_backup
