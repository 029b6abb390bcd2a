#include "sidecar/undo/events/removal_rules.hpp"

#include "sidecar/undo/events/episodes.hpp"

#include <algorithm>

namespace hot_backup {

bool has_deletion(const FoundRemovals& found) {
    return std::ranges::contains(found.removals, RemovalEvent::Kind::deletion, &RemovalEvent::kind);
}

std::uint64_t count_discarded(const std::vector<RemovalEvent>& events) {
    std::uint64_t messages = 0;
    for (const auto& event : events) {
        messages += event.discard ? event.messages.value_or(0) : 0;
    }
    return messages;
}

bool may_hide_purge(const FoundRemovals& found) {
    const auto is_discard = [](const RemovalEvent& event) { return event.discard.has_value(); };
    return !found.unobserved.empty() && std::ranges::all_of(found.removals, is_discard);
}

bool is_worth_listing(const RemovalEvent& removal, bool was_durable) {
    if (removal.kind == RemovalEvent::Kind::drop) {
        return removal.messages >= smallest_notable_loss && !removal.may_be_transient &&
               !removal.is_consumed;
    }
    return removal.messages != 0U || was_durable || removal.discard;
}

void omit_trickles(std::vector<RemovalEvent>& removals) {
    constexpr std::size_t fewest_parts = 3;
    const auto is_small = [](const RemovalEvent& part) {
        return part.is_at_delivery_limit() && part.messages < smallest_notable_loss;
    };
    std::set<std::string> omitted;
    for (const auto& episode : fold_episodes(removals)) {
        const bool is_habit = episode.parts.size() >= fewest_parts;
        if ((is_habit || episode.whole.messages == 0U) &&
            std::ranges::all_of(episode.parts, is_small)) {
            for (const auto& part : episode.parts) {
                omitted.insert(part.id());
            }
        }
    }
    std::erase_if(removals, [&](const RemovalEvent& one) { return omitted.contains(one.id()); });
}

void sort_last_first(std::vector<RemovalEvent>& removals, bool queue_exists) {
    std::ranges::sort(removals, std::greater(), [&](const RemovalEvent& removal) {
        return std::pair(queue_exists ? removal.from : removal.to, removal.position);
    });
}

}  // namespace hot_backup
