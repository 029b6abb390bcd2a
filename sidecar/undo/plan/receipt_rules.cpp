#include "sidecar/undo/plan/receipt_rules.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Any later restore may have delivered an event's messages, except the exact undo of another event:
// two proven events have removed different messages.
bool may_share_messages(const Receipt& other, const RemovalEvent& event) {
    const bool is_later = other.time >= event.from;
    const bool is_exact_undo = other.event && other.is_proven;
    return is_later && !(is_exact_undo && event.is_proven());
}

}  // namespace

bool is_about(const Receipt& receipt, const RemovalEvent& event) {
    if (!receipt.event) {
        return false;
    }
    const bool overlaps = receipt.event->from < event.to && receipt.event->to > event.from;
    // A queue can discard some messages and lose the rest between the same two backups.
    const bool may_be_same = !event.is_recorded() && overlaps && !receipt.event->is_discard;
    return receipt.event->id == event.id() || may_be_same;
}

std::optional<Receipt> find_undo(const std::vector<Receipt>& receipts, const RemovalEvent& event) {
    const auto last = std::find_if(receipts.rbegin(), receipts.rend(), [&](const Receipt& receipt) {
        return is_about(receipt, event);
    });
    const bool has_finished = last != receipts.rend() && last->messages;
    return has_finished ? std::optional(*last) : std::nullopt;
}

std::vector<ResultGap> gaps_of_earlier_undo(const Receipt& undo, const RemovalEvent& event,
                                            const QueueResult& result) {
    if (undo.is_proven && event.is_proven()) {
        return {};
    }
    if (!result.gaps.empty()) {
        return result.gaps;
    }
    return {{result.from, result.to,
             "the earlier undo was not exact; --again adds the messages that the queue lacks"}};
}

std::optional<std::uint64_t> restored_since(const RemovalEvent& event,
                                            const std::vector<Receipt>& receipts,
                                            OwnAttempts own_attempts) {
    std::uint64_t total = 0;
    for (const auto& receipt : receipts) {
        const bool counts = is_about(receipt, event) ? own_attempts == OwnAttempts::count
                                                     : may_share_messages(receipt, event);
        if (!counts) {
            continue;
        }
        if (!receipt.messages) {
            return std::nullopt;
        }
        total += *receipt.messages;
    }
    return total;
}

std::optional<std::uint64_t> restored_since_any(const std::vector<RemovalEvent>& events,
                                                std::vector<Receipt> receipts,
                                                OwnAttempts own_attempts) {
    if (own_attempts == OwnAttempts::ignore) {
        for (const auto& event : events) {
            std::erase_if(receipts, [&](const Receipt& one) { return is_about(one, event); });
        }
    }
    std::uint64_t most = 0;
    for (const auto& event : events) {
        const auto restored = restored_since(event, receipts, own_attempts);
        if (!restored) {
            return std::nullopt;
        }
        most = std::max(most, *restored);
    }
    return most;
}

bool may_repeat_messages(const RemovalEvent& earlier, const RemovalEvent& later,
                         const std::vector<Receipt>& receipts) {
    const auto is_exact = [](const RemovalEvent& event) {
        return event.is_proven() && event.messages.has_value();
    };
    const auto has_restored_between = [&](const Receipt& receipt) {
        return receipt.time <= later.to &&
               (is_about(receipt, earlier) || may_share_messages(receipt, earlier));
    };
    return !is_exact(earlier) || !is_exact(later) ||
           std::ranges::any_of(receipts, has_restored_between);
}

bool may_be_in_queue(const RemovalEvent& event, std::optional<std::uint64_t> restored) {
    return restored != 0U || event.kind == RemovalEvent::Kind::drop;
}

}  // namespace hot_backup
