// Quorum removals: the purges and deletions in a quorum queue's Raft log. Replaying the log up to
// the entry gives exactly the messages that it removed.
#include "sidecar/undo/events/log_holes.hpp"
#include "sidecar/undo/events/quorum_discards.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class RemovalScan {
public:
    // `life` is one of `lives`.
    RemovalScan(const BackupInterval& interval,
                const std::vector<std::shared_ptr<QueueLife>>& lives,
                std::shared_ptr<QueueLife> life, FoundRemovals& found)
        : interval_(interval), lives_(lives), life_(std::move(life)), found_(found) {}

    void run() {
        auto visited = life_->last_index_before();
        auto reached = interval_.from();
        const auto skip_to = [&](std::uint64_t index, Timestamp time) {
            if (index > visited) {
                found_.unobserved.push_back({reached, std::max(reached, time),
                                             "no backup has its log entries " +
                                                 std::to_string(visited + 1) + " to " +
                                                 std::to_string(index)});
            }
        };
        while (const auto index = life_->entries.index_after(visited)) {
            const auto entry = life_->entry(*index);
            const auto recorded = fifo::time_of(entry);
            if (!recorded) {
                const auto end = to_raft_time(interval_.to());
                skip_to(*index - 1, from_raft_time(fifo::time_at(life_->entries, *index, end)));
                visited = *index;
                continue;
            }
            const auto time = from_raft_time(*recorded);
            skip_to(*index - 1, time);
            visited = *index;
            reached = std::max(reached, time);
            if (fifo::is_deletion(entry)) {
                add(RemovalEvent::Kind::deletion, visited, time);
                return;
            }
            if (fifo::is_purge(entry)) {
                add(RemovalEvent::Kind::purge, visited, time);
            }
        }
        skip_to(life_->entries.last_index(), interval_.to());
        if (!life_->after) {
            found_.unobserved.push_back(
                {reached, interval_.to(), "no backup has the end of its log"});
        }
    }

private:
    // From the earlier backup, the queue's declaration, or a snapshot of the later backup that is
    // old enough.
    void replay_to(std::uint64_t index) {
        const auto advance = [&](fifo::State state) {
            state.allows_shuffle = true;
            state_ = replay_until(std::move(state), life_->entries, fifo::never, index).state;
        };
        advance(state_ ? std::move(*state_) : life_->oldest_state());
        if (const auto& own = life_->after; own && own->snapshot() &&
                                            state_->index < own->snapshot()->index &&
                                            own->snapshot()->index <= index) {
            advance(first_state(*own));
        }
    }

    // The counters belong to the queue's name, so they cover all its lives.
    std::optional<ChannelFlow> counted_in_hole() const {
        const auto counted = interval_.traffic().channels;
        if (!counted) {
            return std::nullopt;
        }
        SurvivingTraffic surviving;
        for (const auto& life : lives_) {
            surviving.add(life->entries, life->last_index_before());
        }
        return traffic_in_hole(*counted, surviving);
    }

    // An estimated state does not show which messages consumers held at a purge, but the later
    // backup may still have them. Returns its sorted indexes.
    std::vector<std::uint64_t> survivors() const {
        const auto last = replay_until(first_state(*life_->after), life_->entries, fifo::never);
        auto kept = fifo::backlog_of(last.state).indexes;
        std::ranges::sort(kept);
        return kept;
    }

    void add(RemovalEvent::Kind kind, std::uint64_t index, Timestamp time) {
        replay_to(index - 1);
        auto state = state_.value();
        const bool is_exact = state.index == index - 1;
        std::vector<ResultGap> gaps;
        if (!is_exact) {
            gaps.push_back(
                {std::min(time, std::max(from_raft_time(state.now), interval_.from())), time,
                 "no backup has all its log entries after " + std::to_string(state.index)});
            state =
                estimate_across_holes(std::move(state), life_->entries, index, counted_in_hole());
        }
        auto removed = std::make_shared<RemovedEntries>(
            RemovedEntries{life_, QuorumMessages(state), interval_.later->files().version()});
        const bool is_estimated_purge = kind == RemovalEvent::Kind::purge && !is_exact;
        const auto kept =
            is_estimated_purge && life_->after ? survivors() : std::vector<std::uint64_t>();
        const auto& held = removed->backlog.indexes();
        std::uint64_t count = 0;
        const auto positions =
            removed->backlog.removed_by(std::move(state), index, life_->entry(index));
        removed->shuffle = removed->backlog.shuffle_at(positions, *state_);
        for (const auto position : positions) {
            if (std::ranges::binary_search(kept, held[position])) {
                continue;
            }
            ++count;
            if (life_->entries.has(held[position])) {
                removed->positions.push_back(position);
            }
        }
        if (kind == RemovalEvent::Kind::purge && is_exact && count == 0) {
            return;
        }
        auto removal = interval_.recorded(kind, QueueType::quorum, time, index);
        removal.messages = is_exact ? std::optional(count) : std::nullopt;
        removal.is_expiry = is_exact && fifo::is_expiry(*state_, life_->entry(index));
        removal.locate = locate_entries(interval_, time, removed, count, std::move(gaps));
        found_.removals.push_back(std::move(removal));
    }

    const BackupInterval& interval_;
    const std::vector<std::shared_ptr<QueueLife>>& lives_;
    std::shared_ptr<QueueLife> life_;
    FoundRemovals& found_;
    std::optional<fifo::State> state_;  // always exact, but it stops at a hole
};

}  // namespace

void find_quorum_removals(const BackupInterval& interval, FoundRemovals& found) {
    const auto lives = assemble_lives(interval);
    if (interval.had_type(QueueType::quorum) && (lives.empty() || !lives.front()->before)) {
        found.unobserved.push_back({interval.from(), interval.from(),
                                    "its log does not continue that of the backup before"});
    }
    for (const auto& life : lives) {
        RemovalScan(interval, lives, life, found).run();
        find_quorum_discards(interval, life, found);
    }
}

Timestamp unpurged_since(LoggedBackup& backup, const QueueName& queue, Timestamp since) {
    auto time = backup.set().instant;
    const auto log = backup.files().open_newest_log(queue);
    if (!log) {
        return time;
    }
    const auto last = log->last().second;
    auto first = last + 1;
    while (first > 1 && log->has(first - 1) && time >= since) {
        const auto entry = erlang::TermView::of_message(log->read(--first));
        time = from_raft_time(fifo::time_of(entry).value_or(to_raft_time(time)));
        if (fifo::is_purge(entry) || fifo::is_deletion(entry)) {
            break;
        }
    }
    // The entry at `time` itself may be an event.
    if (const auto quiet = first < last ? undiscarded_from(*log, first) : first; quiet > first) {
        return from_raft_time(fifo::time_at(*log, quiet - 1, to_raft_time(backup.set().instant)));
    }
    return time;
}

}  // namespace hot_backup
