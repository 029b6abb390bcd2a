#include "sidecar/repository/format/coverage.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void rank_backlog(std::vector<TransientBacklog>& largest, const TransientBacklog& queue) {
    constexpr std::size_t most_named = 10;
    largest.insert(std::ranges::upper_bound(largest, queue.messages, std::greater(),
                                            &TransientBacklog::messages),
                   queue);
    largest.resize(std::min(largest.size(), most_named));
}

}  // namespace

void Coverage::add_omitted(const TransientBacklog& queue) {
    transient_omitted += queue.messages;
    ++transient_omitted_queues;
    rank_backlog(largest_omitted, queue);
}

void Coverage::add(const Coverage& other) {
    transient_requested |= other.transient_requested;
    transient_included += other.transient_included;
    transient_omitted += other.transient_omitted;
    transient_omitted_queues += other.transient_omitted_queues;
    for (const auto& queue : other.largest_omitted) {
        rank_backlog(largest_omitted, queue);
    }
    if (other.transient_read && (!transient_read || *other.transient_read < *transient_read)) {
        transient_read = other.transient_read;
    }
    non_durable += other.non_durable;
    in_transit += other.in_transit;
    if (included && other.included) {
        *included += *other.included;
    } else {
        included.reset();
    }
    unflushed_queues += other.unflushed_queues;
    uncounted_queues += other.uncounted_queues;
    dead_letters_at_risk += other.dead_letters_at_risk;
    dead_letters_validated &= other.dead_letters_validated;
}

}  // namespace hot_backup
