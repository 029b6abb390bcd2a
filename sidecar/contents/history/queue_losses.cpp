#include "sidecar/contents/history/queue_losses.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/events/removal_search.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// The depth below which half of the backlog is gone, and at least `smallest_loss`.
std::uint64_t sharp_fall_limit(std::uint64_t backlog, std::uint64_t smallest_loss) {
    return backlog < smallest_loss ? 0 : std::min(backlog / 2, backlog - smallest_loss) + 1;
}

std::vector<std::string> ids_of_series(const BackupSeries& series) {
    return series.backups | std::views::transform(&BackupOrigin::id) |
           std::ranges::to<std::vector<std::string>>();
}

// Any queue has a few poison messages.
bool is_notable_loss(const RemovalEvent& event) {
    const bool is_poison = event.is_at_delivery_limit() && event.messages < smallest_notable_loss;
    return is_worth_listing(event, true) && event.messages != 0U && !event.is_routine && !is_poison;
}

}  // namespace

bool is_sharp_fall(DepthPoint before, DepthPoint after) {
    return after.messages < sharp_fall_limit(before.messages, smallest_notable_loss);
}

// A small backlog counts only if nothing has ever been seen to take from the queue. Consumers
// explain as much as the depth changed between the last two backups: of 500 messages that were 400
// or 600 before, 400 are a standing backlog.
LiveLimits limits_after(const std::vector<DepthPoint>& depths) {
    if (depths.empty()) {
        return {};
    }
    const auto last = depths.back().messages;
    const auto previous = depths.size() > 1 ? depths[depths.size() - 2].messages : 0;
    const auto standing = excess_over(last, std::max(last, previous) - std::min(last, previous));
    const bool has_only_grown = std::ranges::is_sorted(depths, {}, &DepthPoint::messages);
    return {sharp_fall_limit(last, has_only_grown ? 1 : smallest_notable_loss),
            sharp_fall_limit(standing, smallest_notable_loss)};
}

LossSearch::LossSearch(const BackupSeries& series)
    : series_(series), chain_(series.repositories, ids_of_series(series), [](std::uint64_t) {
          throw_if_interrupted();
      }) {}

LossSearch::Suspects LossSearch::suspects(const std::set<QueueName>& queues,
                                          const ReadDeadline& deadline) {
    // Opening a backup costs about as much as 20 queues, and a queue as much as 1,000 messages.
    constexpr std::uint64_t affordable_queues = 1000;
    constexpr std::size_t most_undo_logs = 16;
    std::uint64_t cost = 0;
    std::size_t undo_logs = 0;
    Suspects found;
    for (auto index = series_.backups.size(); index-- > 1 && !deadline.has_passed();) {
        const auto& backup = *series_.backups[index];
        cost += 20 + backup.queues + backup.messages.value_or(0) / 1000;
        if (!series_.budget || cost <= affordable_queues) {
            found[index] = queues;
        } else if (backup.is_needed_for_undo && ++undo_logs <= most_undo_logs) {
            try {
                auto named = chain_.open(index)->logged_queues();
                std::erase_if(named, [&](const auto& queue) { return !queues.contains(queue); });
                found[index] = std::move(named);
            } catch (const Error&) {
                throw_if_interrupted();
            }
        }
    }
    std::erase_if(found, [](const auto& entry) { return entry.second.empty(); });
    return found;
}

std::optional<BacklogLoss> LossSearch::find_loss(const QueueName& queue, DepthPoint before,
                                                 DepthPoint after, const ReadDeadline& deadline) {
    try {
        const bool can_search = after.backup == before.backup + 1 && !deadline.has_passed() &&
                                chain_.open(before.backup)->files().has_members(queue);
        if (can_search) {
            QueueRemovalSearch search(chain_, queue, {}, SearchPurpose::list);
            const auto events = search.before(after.backup).removals;
            const auto last = std::ranges::find_if(events, is_notable_loss);
            if (last == events.end()) {
                return std::nullopt;
            }
            // A recorded depth may lag behind the event.
            const auto later = chain_.open(after.backup);
            auto& files = later->files();
            const auto left = files.has_queue(queue) ? files.open(queue)->counts().messages : 0;
            return BacklogLoss{last->messages.value_or(before.messages),
                               last->messages && last->is_proven(), left};
        }
    } catch (const Error&) {
        throw_if_interrupted();
    }
    if (!is_sharp_fall(before, after)) {
        return std::nullopt;
    }
    return BacklogLoss{before.messages - after.messages, false, after.messages};
}

}  // namespace hot_backup
