#include "sidecar/undo/events/quorum_discards.hpp"

#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

DiscardReplayRequest entries_of_interval(const QueueLife& life) {
    const auto snapshot_at = [&life](std::uint64_t index) -> std::optional<fifo::State> {
        if (life.after && life.after->snapshot() && life.after->snapshot()->index == index) {
            return first_state(*life.after);
        }
        return std::nullopt;
    };
    return {life.entries, life.last_index_before() + 1, life.entries.last_index(),
            [&life] { return life.oldest_state(); }, snapshot_at};
}

// Finds the window that was open when an interval began.
class EarlierWindowSearch {
public:
    EarlierWindowSearch(const BackupInterval& interval, LimitChanges& changes)
        : interval_(interval), chain_(interval.chain), known_(changes.by_later_backup) {}

    std::optional<QuorumWindow> run(Timestamp since) {
        for (auto backup = interval_.before + 1; backup-- > 0;) {
            if (!known_.contains(backup)) {
                examine(backup, since);
            }
            const auto& changes = known_[backup];
            if (changes.last_window || changes.has_declaration || start_of(backup) < since) {
                return changes.last_window;
            }
        }
        return std::nullopt;
    }

private:
    // No entry of the interval that ends with this backup is older.
    Timestamp start_of(std::size_t backup) const {
        return backup > 0 ? time_of_backup(chain_.ids()[backup - 1]) - clock_tolerance
                          : Timestamp();
    }

    // The search for events reports an unreadable backup when it gets there.
    void examine(std::size_t backup, Timestamp since) try {
        const auto later = chain_.open(backup);
        if (!later->files().has_members(interval_.queue)) {
            return;
        }
        const auto unchanged = unconfigured_since(*later, since);
        for (auto index = backup; start_of(index) > unchanged; --index) {
            known_.try_emplace(index);
        }
        if (!known_.contains(backup)) {
            known_[backup] = changes_in(interval_before(chain_, interval_.queue, backup));
        }
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
    }

    // One pass over a long log saves opening the backups that it covers.
    Timestamp unconfigured_since(LoggedBackup& backup, Timestamp since) const {
        auto time = backup.set().instant;
        const auto log = backup.files().open_newest_log(interval_.queue);
        for (auto index = log ? log->last().second : 0;
             index > 0 && log->has(index) && time >= since; --index) {
            const auto entry = erlang::TermView::of_message(log->read(index));
            time = from_raft_time(fifo::time_of(entry).value_or(to_raft_time(time)));
            if (fifo::effect_of(entry) == fifo::Effect::configures) {
                break;
            }
        }
        return time;
    }

    static LimitChanges::Interval changes_in(const BackupInterval& interval) {
        LimitChanges::Interval changes{.has_declaration = true};
        for (const auto& life : assemble_lives(interval)) {
            if (!life->after) {
                continue;
            }
            QuorumWindows windows;
            replay_discards(entries_of_interval(*life), windows, [](const DiscardStep&) {});
            if (!windows.empty()) {
                changes.last_window = windows.rbegin()->second;
            }
            changes.has_declaration = !life->before;
        }
        return changes;
    }

    const BackupInterval& interval_;
    BackupChain& chain_;
    std::map<std::size_t, LimitChanges::Interval>& known_;
};

class QuorumDiscardScan {
public:
    QuorumDiscardScan(const BackupInterval& interval, std::shared_ptr<QueueLife> life)
        : interval_(interval), life_(std::move(life)) {}

    void run(FoundRemovals& found) {
        const auto result = replay({});
        if (life_->before && result.routine_since < interval_.from()) {
            LimitChanges uncached;
            auto& changes = interval_.limit_changes ? *interval_.limit_changes : uncached;
            if (const auto open =
                    EarlierWindowSearch(interval_, changes).run(result.routine_since)) {
                replay({{0, *open}});
            }
        }
        const auto suspect = [&](const std::string& cause) {
            found.unrecorded_discard = {interval_.from(), time_after(result.last_unknown),
                                        "its limits were tightened, and " + cause};
        };
        if (result.has_missed_change && life_->before) {
            suspect("no backup has the log entries of that time");
        }
        for (const auto& record : records_) {
            if (record.is_certain) {
                found.removals.push_back(event_of(record));
            } else if (record.discard.cause != Discard::Cause::delivery_limit) {
                suspect(record.discard.cut_off);
            }
        }
    }

private:
    struct Record {
        Discard discard;
        std::shared_ptr<RemovedEntries> removed;
        Timestamp time = {};
        std::uint64_t index = 0;
        bool is_certain = false;  // otherwise the queue may have discarded nothing
    };

    DiscardReplayResult replay(QuorumWindows windows) {
        records_.clear();
        return replay_discards(entries_of_interval(*life_), windows,
                               [&](const DiscardStep& step) { add(step); });
    }

    // A suspicion must not reach a later purge that was replayed.
    Timestamp time_after(std::uint64_t index) const {
        const auto next = life_->entries.index_after(index);
        const auto end = interval_.to();
        return next ? from_raft_time(fifo::time_at(life_->entries, *next, to_raft_time(end))) : end;
    }

    Record& record_of(const Discard& discard) {
        for (auto& record : records_) {
            if (is_same_record(record.discard, discard)) {
                return record;
            }
        }
        auto removed = std::make_shared<RemovedEntries>(
            RemovedEntries{life_, QuorumMessages(), interval_.later->files().version()});
        return records_.emplace_back(Record{discard, std::move(removed)});
    }

    void add(const DiscardStep& step) {
        auto& record = record_of(step.discard);
        extend_record(record.discard, step.discard);
        record.time = std::max(record.time, step.discard.first);
        record.index = step.index;
        record.is_certain = record.is_certain || step.state != nullptr;
        auto& removed = *record.removed;
        for (const auto index : step.messages) {
            if (life_->entries.has(index)) {
                removed.positions.push_back(removed.backlog.indexes().size());
            }
            removed.backlog.add_discarded(index, *step.state);
        }
    }

    RemovalEvent event_of(const Record& record) const {
        auto event = interval_.recorded(RemovalEvent::Kind::discard, QueueType::quorum, record.time,
                                        record.index);
        event.discard = record.discard;
        event.messages = record.removed->backlog.indexes().size();
        event.locate = locate_entries(interval_, record.time, record.removed, *event.messages, {});
        return event;
    }

    const BackupInterval& interval_;
    std::shared_ptr<QueueLife> life_;
    std::vector<Record> records_;
};

// The entries up to a snapshot cannot be replayed, but most show that they discard nothing.
std::uint64_t undiscarded_before_snapshot(const RaLog& log, const fifo::Settings& settings,
                                          std::uint64_t from_index) {
    const auto after_snapshot = log.stale_until() + 1;
    const auto limits = discard_limits_of(settings);
    if (limits.max_length || limits.max_bytes || limits.ttl) {
        return after_snapshot;
    }
    for (auto index = after_snapshot; index-- > from_index;) {
        const auto effect = fifo::effect_of(erlang::TermView::of_message(log.read(index)));
        if (effect == fifo::Effect::configures || effect == fifo::Effect::expires) {
            return after_snapshot;
        }
        if (effect == fifo::Effect::may_return && settings.delivery_limit) {
            return index + 1;
        }
    }
    return from_index;
}

}  // namespace

void find_quorum_discards(const BackupInterval& interval, const std::shared_ptr<QueueLife>& life,
                          FoundRemovals& found) {
    if (life->entries.last_index() > life->last_index_before()) {
        QuorumDiscardScan(interval, life).run(found);
    }
}

std::uint64_t undiscarded_from(const RaLog& log, std::uint64_t from_index) try {
    auto state = first_state(log);
    auto from = undiscarded_before_snapshot(log, state.settings, from_index);
    for (const auto last = log.last().second; state.index < last;) {
        const auto index = state.index + 1;
        fifo::apply_entry(state, index, erlang::TermView::of_message(log.read(index)));
        if (!state.discarded.empty()) {
            from = index + 1;
        }
    }
    return std::max(from, from_index);
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return log.last().second + 1;
}

}  // namespace hot_backup
