// Quorum removals: the purges and deletions in a quorum queue's Raft log. Replaying the log up to
// the entry gives exactly the messages that it removed.
#include "sidecar/base/plural.hpp"
#include "sidecar/contents/removals/log_holes.hpp"
#include "sidecar/contents/removals/removal.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The Raft log of one queue, from its declaration to its deletion.
struct QueueLife {
    std::vector<std::shared_ptr<LoggedBackup>> backups;  // the other members refer to their files
    std::set<std::string> uids = {};
    Timestamp opened = {};
    std::shared_ptr<RaLog> before = {};
    std::shared_ptr<RaLog> after = {};  // null: it was deleted
    std::string config = {};
    MergedLog entries = {};

    std::uint64_t last_index_before() const { return before ? before->last().second : 0; }
    erlang::TermView entry(std::uint64_t index) const {
        return erlang::TermView::of_message(entries.read(index));
    }
};

struct RemovedEntries {
    std::shared_ptr<QueueLife> life;
    QuorumMessages backlog;
    RabbitmqVersion version;
    std::vector<std::uint64_t> positions = {};  // in the backlog
};

class RemovedEntryReader final : public MessageSource {
public:
    explicit RemovedEntryReader(std::shared_ptr<RemovedEntries> removed)
        : removed_(std::move(removed)) {}

    std::optional<Message> next() override {
        auto& [life, backlog, version, positions] = *removed_;
        if (next_ == positions.size()) {
            return std::nullopt;
        }
        const auto position = positions[next_++];
        const auto stored =
            backlog.message(position, life->entries.read(backlog.indexes()[position]));
        auto message = message_of_term(stored.bytes, version);
        message.state = stored.state;
        message.expires = stored.expires;
        return message;
    }
    WorkDone work_done() const override {
        return WorkDone::messages(next_, removed_->positions.size());
    }

private:
    std::shared_ptr<RemovedEntries> removed_;
    std::size_t next_ = 0;
};

// Members belong to one life if a backup has them together, or if they have the same first entry.
class QueueLives {
public:
    explicit QueueLives(const BackupInterval& interval)
        : interval_(interval), backups_(interval.between) {
        if (interval.earlier) {
            backups_.push_back(interval.earlier);
        }
        backups_.push_back(interval.later);
    }

    std::vector<std::shared_ptr<QueueLife>> assemble() {
        const auto timeline = [](const auto& backup) {
            return backup->set().with_metadata().summary.identity.timeline;
        };
        // After a rollback, the indexes of the earlier backup mean other entries.
        if (interval_.earlier && timeline(interval_.earlier) == timeline(interval_.later)) {
            add_image(*interval_.earlier, &QueueLife::before);
        }
        add_image(*interval_.later, &QueueLife::after);
        std::vector<LoggedBackup::Log> sliced;
        for (const auto& backup : backups_) {
            if (backup != interval_.earlier) {
                std::ranges::move(backup->logs_of(interval_.queue, true),
                                  std::back_inserter(sliced));
            }
        }
        std::ranges::stable_partition(
            sliced, [&](const auto& one) { return find(one.entries->log().id) != nullptr; });
        for (const auto& member : sliced) {
            add_slice(member.entries);
        }
        for (const auto& life : lives_) {
            for (auto& member : interval_.later->files().open_logs(life->uids)) {
                life->entries.add(std::make_shared<RaLog>(std::move(member)));
            }
        }
        return lives_;
    }

private:
    QueueLife* find(const std::string& uid, Timestamp opened = {}) const {
        const auto life = std::ranges::find_if(lives_, [&](const auto& one) {
            return one->uids.contains(uid) || (opened != Timestamp() && one->opened == opened);
        });
        return life != lives_.end() ? life->get() : nullptr;
    }

    QueueLife* add() {
        return lives_.emplace_back(std::make_shared<QueueLife>(QueueLife{backups_})).get();
    }

    void add_image(LoggedBackup& backup, std::shared_ptr<RaLog> QueueLife::*side) {
        auto log = backup.files().open_newest_log(interval_.queue);
        if (!log) {
            return;
        }
        auto uids = backup.files().member_uids(interval_.queue);
        const auto known =
            std::ranges::find_if(uids, [&](const auto& uid) { return find(uid) != nullptr; });
        auto* life = known != uids.end() ? find(*known) : add();
        life->uids.merge(uids);
        life->*side = std::make_shared<RaLog>(std::move(*log));
        life->entries.add(life->*side);
    }

    void add_slice(const std::shared_ptr<const SliceReader>& member) {
        const auto& log = member->log();
        auto* life = find(log.id, log.opened);
        if (log.blocks.empty() || (life == nullptr && log.opened <= interval_.from())) {
            return;
        }
        life = life != nullptr ? life : add();
        life->uids.insert(log.id);
        life->opened = std::max(life->opened, log.opened);
        life->config = life->config.empty() ? log.config : life->config;
        life->entries.add(member);
    }

    const BackupInterval& interval_;
    std::vector<std::shared_ptr<LoggedBackup>> backups_;
    std::vector<std::shared_ptr<QueueLife>> lives_;
};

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
            const auto time = from_raft_time(fifo::time_of(entry));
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
            state_ = replay_until(std::move(state), life_->entries, fifo::never, index).state;
        };
        if (state_) {
            advance(std::move(*state_));
        } else if (life_->before) {
            advance(first_state(*life_->before));
        } else {
            advance(fifo::initial_state(erlang::TermView::of_message(
                life_->config.empty() && life_->after ? life_->after->config() : life_->config)));
        }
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
        QueueResult result{interval_.queue,
                           interval_.later->has_log(interval_.queue)
                               ? QueueResult::Source::message_log
                               : QueueResult::Source::raft_log,
                           time, time};
        if (!is_exact) {
            result.gaps.push_back(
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
        for (const auto position : positions) {
            if (std::ranges::binary_search(kept, held[position])) {
                continue;
            }
            ++count;
            if (life_->entries.has(held[position])) {
                removed->positions.push_back(position);
            }
        }
        if (const auto lost = count - removed->positions.size(); lost > 0) {
            result.gaps.push_back(
                {interval_.from(), time,
                 "no backup has the log entries of " + plural(lost, "message", "messages")});
        }
        if (kind == RemovalEvent::Kind::purge && is_exact && count == 0) {
            return;
        }
        auto removal = interval_.recorded(kind, QueueType::quorum, time, index);
        removal.messages = is_exact ? std::optional(count) : std::nullopt;
        removal.locate = [result, removed, before = interval_.before] {
            return RemovedMessages{result, removed->positions.size(), before, [removed] {
                                       return std::make_unique<RemovedEntryReader>(removed);
                                   }};
        };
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
    const auto lives = QueueLives(interval).assemble();
    if (interval.had_type(QueueType::quorum) && (lives.empty() || !lives.front()->before)) {
        found.unobserved.push_back({interval.from(), interval.from(),
                                    "its log does not continue that of the backup before"});
    }
    for (const auto& life : lives) {
        RemovalScan(interval, lives, life, found).run();
    }
}

Timestamp unpurged_since(LoggedBackup& backup, const QueueName& queue, Timestamp since) {
    auto time = backup.set().instant;
    const auto log = backup.files().open_newest_log(queue);
    for (auto index = log ? log->last().second : 0; index > 0 && log->has(index) && time >= since;
         --index) {
        const auto entry = erlang::TermView::of_message(log->read(index));
        time = from_raft_time(fifo::time_of(entry));
        if (fifo::is_purge(entry) || fifo::is_deletion(entry)) {
            break;
        }
    }
    return time;
}

}  // namespace hot_backup
