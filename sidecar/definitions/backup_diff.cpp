#include "sidecar/definitions/backup_diff.hpp"

#include "sidecar/definitions/definition_differences.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace hot_backup {
namespace {

bool is_changed(const QueuePair& pair) {
    if (!pair.before || !pair.after) {
        return true;
    }
    const auto& before = *pair.before;
    const auto& after = *pair.after;
    const auto differs = [&](auto QueueStatistics::*number) {
        return before.statistics.*number != after.statistics.*number;
    };
    if (messages_of(before) != messages_of(after) || differs(&QueueStatistics::first_offset) ||
        differs(&QueueStatistics::last_offset)) {
        return true;
    }
    // Statistics that caught up with an idle queue are no change.
    const bool held_known = !before.unacknowledged_estimated && !after.unacknowledged_estimated;
    const bool sizes_known = !before.bytes_estimated && !after.bytes_estimated &&
                             before.statistics.bytes && after.statistics.bytes;
    return (held_known && differs(&QueueStatistics::unacknowledged)) ||
           (sizes_known && differs(&QueueStatistics::bytes));
}

}  // namespace

std::vector<Difference> diff_definitions(Snapshot& before, Snapshot& after,
                                         const std::string& rabbitmq_version) {
    std::vector<Difference> differences;
    find_definition_differences(before, after, rabbitmq_version, [&](Difference difference) {
        differences.push_back(with_masked_secrets(std::move(difference)));
    });
    std::ranges::sort(differences, {}, [](const Difference& one) {
        return std::tie(one.kind, one.vhost, one.name);
    });
    return differences;
}

std::uint64_t QueuePair::distance() const {
    const auto old = before ? messages_of(*before).value_or(0) : 0;
    const auto now = after ? messages_of(*after).value_or(0) : 0;
    return old < now ? now - old : old - now;
}

std::vector<QueuePair> diff_queues(std::vector<StoredVhost> before,
                                   std::vector<StoredVhost> after) {
    std::map<std::pair<std::string, std::string>, QueuePair> pairs;
    const auto add = [&](std::vector<StoredVhost>& vhosts,
                         std::optional<StoredQueue> QueuePair::*place) {
        for (auto& vhost : vhosts) {
            for (auto& queue : vhost.queues) {
                pairs[{vhost.name, queue.statistics.name}].*place = std::move(queue);
            }
        }
    };
    add(before, &QueuePair::before);
    add(after, &QueuePair::after);
    std::vector<QueuePair> changed;
    for (auto& [name, pair] : pairs) {
        if (is_changed(pair)) {
            changed.push_back(std::move(pair));
        }
    }
    return changed;
}

}  // namespace hot_backup
