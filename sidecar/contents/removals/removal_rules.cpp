#include "sidecar/contents/removals/removal_rules.hpp"

#include <algorithm>

namespace hot_backup {

bool has_deletion(const FoundRemovals& found) {
    return std::ranges::count(found.removals, RemovalEvent::Kind::deletion, &RemovalEvent::kind) >
           0;
}

bool may_hide_purge(const FoundRemovals& found) {
    return !found.unobserved.empty() && found.removals.empty();
}

bool is_worth_listing(const RemovalEvent& removal, bool was_durable) {
    constexpr std::uint64_t smallest_drop = 10;
    if (removal.kind == RemovalEvent::Kind::drop) {
        return removal.messages >= smallest_drop && !removal.may_be_transient &&
               !removal.is_consumed;
    }
    return removal.messages != 0U || was_durable;
}

void sort_last_first(std::vector<RemovalEvent>& removals, bool queue_exists) {
    std::ranges::sort(removals, std::greater(), [&](const RemovalEvent& removal) {
        return std::pair(queue_exists ? removal.from : removal.to, removal.position);
    });
}

}  // namespace hot_backup
