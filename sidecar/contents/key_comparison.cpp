#include "sidecar/contents/key_comparison.hpp"

#include "sidecar/message_log/inventory.hpp"

#include <algorithm>

namespace hot_backup {

KeyOrder key_order_of(const BackupQueue& queue) {
    KeyOrder order(queue.counts().messages);
    for (std::uint64_t position = 0; position < order.size(); ++position) {
        order[position] = {queue.key(position), position};
    }
    if (!std::ranges::is_sorted(order)) {
        std::ranges::sort(order);
    }
    return order;
}

KeyDifference compare_keys(const KeyOrder& before, const KeyOrder& after, KeySampling sampling) {
    KeyDifference difference{std::vector<bool>(before.size(), true)};
    auto& samples = difference.samples;
    std::optional<std::uint64_t> lane_with_new;
    std::optional<std::uint64_t> lane_with_kept;
    std::size_t old = 0;
    for (const auto& message : after) {
        while (old < before.size() && before[old].key < message.key) {
            ++old;
        }
        const auto lane = message.key >> lane_shift;
        if (old == before.size() || before[old].key != message.key) {
            difference.appended.push_back(message.position);
            lane_with_new = lane;
            continue;
        }
        difference.has_insertion = difference.has_insertion || lane_with_new == lane;
        const std::pair sample(before[old].position, message.position);
        if (sampling == KeySampling::all) {
            samples.push_back(sample);
        } else if (lane_with_kept != lane) {
            samples.insert(samples.end(), 2, sample);
            lane_with_kept = lane;
        } else {
            samples.back() = sample;
        }
        difference.removed[old++] = false;
    }
    return difference;
}

}  // namespace hot_backup
