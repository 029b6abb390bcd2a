#include "sidecar/undo/events/episodes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void add_earlier_part(RemovalEvent& whole, const RemovalEvent& part) {
    whole.before = std::min(whole.before, part.before);
    whole.after = std::max(whole.after, part.after);
    whole.messages = whole.messages.value_or(0) + part.messages.value_or(0);
    auto& discard = *whole.discard;
    discard.limit = part.discard->limit;
    discard.byte_limit = part.discard->byte_limit;
    if (!discard.dead_letters) {
        discard.dead_letters = part.discard->dead_letters;
    }
    if (discard.cut_off.empty()) {
        discard.cut_off = part.discard->cut_off;
    }
}

}  // namespace

Timestamp episode_start(const RemovalEvent& discard) {
    return discard.is_at_delivery_limit() ? discard.to - std::chrono::hours(24)
                                          : discard.discard->episode;
}

bool is_same_episode(const RemovalEvent& one, const RemovalEvent& other) {
    if (!one.discard || !other.discard || one.name != other.name ||
        one.discard->cause != other.discard->cause) {
        return false;
    }
    if (one.is_at_delivery_limit()) {
        return one.to >= episode_start(other) && other.to >= episode_start(one);
    }
    return one.discard->episode == other.discard->episode;
}

std::vector<Episode> fold_episodes(std::vector<RemovalEvent> events) {
    std::vector<Episode> episodes;
    std::map<QueueName, std::vector<std::size_t>> by_queue;
    for (auto& event : events) {
        auto& known = by_queue[event.name];
        const auto same = std::ranges::find_if(known, [&](std::size_t number) {
            return is_same_episode(episodes[number].whole, event);
        });
        if (same != known.end()) {
            add_earlier_part(episodes[*same].whole, event);
            episodes[*same].parts.push_back(std::move(event));
            continue;
        }
        if (event.discard) {
            known.push_back(episodes.size());
        }
        episodes.push_back({event, {event}});
        episodes.back().whole.locate = nullptr;
    }
    for (auto& episode : episodes) {
        std::ranges::reverse(episode.parts);
    }
    return episodes;
}

}  // namespace hot_backup
