#include "sidecar/undo/plan/discard_weight.hpp"

#include "sidecar/undo/events/removal_rules.hpp"

namespace hot_backup {
namespace {

// The queue was discarding before that time, and has not discarded much more since.
bool was_routine_at(const Episode& discard, Timestamp time) {
    std::uint64_t before = 0;
    std::uint64_t after = 0;
    for (const auto& part : discard.parts) {
        auto& sum = part.discard->first < time ? before : after;
        sum += part.messages.value_or(0);
    }
    return before > 0 && !is_much_larger(after, before);
}

}  // namespace

bool is_of_window(const RemovalEvent& event) {
    return event.discard && !event.is_at_delivery_limit();
}

bool is_loss_by_policy(const RemovalEvent& whole) {
    if (!is_of_window(whole)) {
        return false;
    }
    const bool has_lost_more = whole.messages > 0U && !whole.discard->cut_off.empty();
    return whole.messages >= smallest_notable_loss || has_lost_more;
}

bool is_poison(const RemovalEvent& whole) {
    return whole.is_at_delivery_limit() && whole.messages.value_or(0) < smallest_notable_loss;
}

bool yields_to(const Episode& discard, const RemovalEvent& earlier) {
    const auto& whole = discard.whole;
    const auto messages = whole.messages.value_or(0);
    const bool is_trifling = is_much_larger(earlier.messages.value_or(UINT64_MAX), messages);
    if (earlier.discard && !is_loss_by_policy(earlier)) {
        return false;
    }
    if (is_loss_by_policy(whole)) {
        return !earlier.discard && earlier.is_proven() && was_routine_at(discard, earlier.to);
    }
    return is_trifling || is_poison(whole) || was_routine_at(discard, earlier.to);
}

}  // namespace hot_backup
