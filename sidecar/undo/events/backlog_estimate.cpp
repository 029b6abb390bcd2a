#include "sidecar/undo/events/backlog_estimate.hpp"

#include <algorithm>

namespace hot_backup {

void BacklogEstimate::add(std::uint64_t index) {
    arrivals_.push_back({index, arrived_++});
}

void BacklogEstimate::consume(std::uint64_t messages) {
    consumed_ = std::min(arrived_, consumed_ + messages);
    if (consumed_ == arrived_) {
        arrivals_.clear();
    }
}

std::vector<std::uint64_t> BacklogEstimate::remaining() const {
    constexpr std::uint64_t greatest_disorder = 100;
    std::vector<std::uint64_t> indexes;
    for (const auto& [index, rank] : arrivals_) {
        const bool is_passed = !has_priorities_ && rank + greatest_disorder < consumed_;
        if (!is_passed) {
            indexes.push_back(index);
        }
    }
    return indexes;
}

}  // namespace hot_backup
