#include "sidecar/undo/log/undo_slicer.hpp"

#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/undo/log/classic_runs.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The cursor names them all, and must fit into one request. The others wait for the next backup.
constexpr std::size_t most_removals = 10'000;
constexpr std::size_t most_discards = 5'000;

using ConsumeUndoEntry = std::function<void(const UndoEntry&)>;

struct SpooledDiscard {
    RemovalHead head;
    std::uint64_t bytes = 0;  // at most
    std::function<void(const ConsumeUndoEntry&)> for_each_entry;
};

class UndoSlicer {
public:
    UndoSlicer(const UndoSpool& spool, const UndoSeal& seal, const StoreRemoval& store)
        : spool_(spool), seal_(seal), store_(store) {}

    UndoSlice run() {
        store_quorum_queues();
        store_classic_queues();
        store_discards();
        if (has_too_many_) {
            for (const bool is_quorum : {false, true}) {
                add_gap({{},
                         is_quorum,
                         {},
                         seal_.instant,
                         "there were too many purges and deletions for one backup; repeat the "
                         "command, whose backup stores more of them"});
            }
        }
        return std::move(slice_);
    }

private:
    // Returns whether this backup stores it. A time after the seal means that a clock is wrong.
    bool claim(const LoggedRemoval& removal, Timestamp finished) {
        const bool was_stored = spool_.cursor.stored.contains(removal.id());
        const bool is_later = finished > seal_.instant && finished <= seal_.sealed;
        if (!was_stored && slice_.cursor.stored.size() >= most_removals) {
            has_too_many_ = true;
            return false;
        }
        if (was_stored || !is_later) {
            slice_.cursor.stored.insert(removal.id());
        }
        return !was_stored && !is_later && !is_excluded_by(seal_.exclude, removal.queue);
    }

    // Like claim(), for a discard, which takes its place in the cursor only after all purges. One
    // that continued past the instant is due, or an undo would miss its earlier messages.
    bool is_due(const LoggedRemoval& removal) {
        if (spool_.cursor.stored.contains(removal.id()) ||
            is_excluded_by(seal_.exclude, removal.queue)) {
            settled_discards_.insert(removal.id());
            return false;
        }
        const auto first = removal.discard->first;
        return first <= seal_.instant || first > seal_.sealed;
    }

    // Returns its number, or nothing if it is deferred.
    std::optional<std::size_t> add_removal(const LoggedRemoval& removal, std::uint64_t bytes) {
        if (!seal_.has_room(bytes)) {
            slice_.cursor.stored.erase(removal.id());
            slice_.deferred.push_back(removal);
            add_gap(
                {removal.queue, removal.is_quorum, removal.time, removal.time,
                 "the repository had no room for an event, which the undo log keeps until it has"});
            return std::nullopt;
        }
        if (removal.is_expiry && !seal_.has_expiry_policy) {
            ++slice_.routine_removals;
        }
        slice_.table.removals.push_back(removal);
        return slice_.table.removals.size() - 1;
    }

    void add_gap(UndoGap gap) {
        if (gap.to > slice_.table.from && gap.from <= seal_.instant) {
            gap.from = std::max(gap.from, slice_.table.from);
            gap.to = std::min(gap.to, seal_.instant);
            slice_.table.gaps.push_back(std::move(gap));
        }
    }

    void store_classic_queues() {
        const ClassicRuns runs(spool_, seal_.sealed);
        slice_.follows_start = runs.has_started_after(spool_.cursor.instant);
        std::vector<ClassicRemoval> removals;
        for (auto& removal : runs.removals(seal_.instant)) {
            const auto& logged = removal.head.removal;
            if (removal.finished &&
                (logged.discard ? is_due(logged) : claim(logged, *removal.finished))) {
                removals.push_back(std::move(removal));
            }
        }
        find_batches(removals);
        for (const auto& removal : removals) {
            store_classic(removal);
        }
        for (auto& gap : runs.gaps()) {
            add_gap(std::move(gap));
        }
        for (const auto& queue : seal_.untapped) {
            // A stalled writer may still have a purge, whose older messages must stay.
            if (queue.name.empty()) {
                slice_.cursor.covered = spool_.cursor.covered;
            }
            const auto* cause = queue.name.empty()
                                    ? "the undo log did not respond, or is off for classic queues"
                                    : "the undo log or the queue did not respond";
            add_gap({queue, false, {}, seal_.instant, cause});
        }
    }

    void find_batches(const std::vector<ClassicRemoval>& removals) {
        for (const auto& removal : removals) {
            for (const auto& [run, keys] : removal.keys) {
                batches_.try_emplace(run);
            }
        }
        if (batches_.empty()) {
            return;
        }
        for (const auto& file : spool_.batches) {
            spool_.for_each_batch(file, [&](const UndoBatch& batch) {
                if (const auto wanted = batches_.find(batch.run); wanted != batches_.end()) {
                    wanted->second.emplace_back(&file, batch);
                }
            });
        }
    }

    void store_classic(const ClassicRemoval& removal) {
        std::uint64_t at_most = 0;
        for (const auto& [run, ranges] : removal.keys) {
            const KeySet keys(ranges);
            for (const auto& [file, batch] : batches_.at(run)) {
                if (keys.find(batch.first, batch.end) != nullptr) {
                    at_most += spool_.full_size(*file, batch);
                }
            }
        }
        if (removal.head.removal.discard) {
            const auto read = [this, keys = removal.keys](const ConsumeUndoEntry& consume) {
                for_each_classic_entry(keys, consume);
            };
            discards_.push_back({removal.head, at_most, read});
        } else if (const auto number = add_removal(removal.head.removal, at_most)) {
            store_(*number, encode_removal_head(removal.head));
            for_each_classic_entry(removal.keys, [&](const UndoEntry& entry) {
                store_(*number, encode_undo_entry(entry));
            });
        }
    }

    void for_each_classic_entry(const KeysByRun& removed, const ConsumeUndoEntry& consume) const {
        for (const auto& [run, ranges] : removed) {
            const KeySet keys(ranges);
            const auto consume_if_removed = [&](const UndoEntry& entry) {
                if (keys.find(entry.key) != nullptr) {
                    consume(entry);
                }
            };
            for (const auto& [file, batch] : batches_.at(run)) {
                if (keys.find(batch.first, batch.end) != nullptr) {
                    spool_.for_each_entry(*file, batch, consume_if_removed);
                }
            }
        }
    }

    void store_quorum_queues() {
        for (const auto& file : spool_.removals) {
            store_quorum(file);
        }
        const auto progress = spool_.read_progress(seal_.sealed);
        for (const auto& gap : progress.gaps) {
            add_gap(gap);
        }
        if (progress.swept < seal_.instant) {
            add_gap({{}, true, progress.swept, seal_.instant, "the undo log had fallen behind"});
        }
        if (progress.lacks_discards(seal_.instant)) {
            add_gap({{}, true, progress.sealed, seal_.instant, "the undo log had fallen behind"});
        }
    }

    void store_quorum(const DataFile& file) {
        constexpr std::uint64_t piece = std::uint64_t{1} << 20;
        if (!read_first_record(spool_.files, file.path)) {
            slice_.cursor.stored.insert(file.path.substr(0, file.path.rfind(removal_suffix)));
            add_gap({{}, true, {}, seal_.instant, "the spool of the undo log was corrupt"});
            return;
        }
        const auto head = read_removal_head(spool_.files, file.path);
        const auto& removal = head.removal;
        if (removal.discard && is_due(removal)) {
            const auto read = [this, &file](const ConsumeUndoEntry& consume) {
                for_each_undo_entry(spool_.files, file,
                                    [&](const UndoEntry& entry, std::uint64_t) { consume(entry); });
            };
            discards_.push_back({head, file.size, read});
        }
        if (removal.discard || !claim(removal, removal.time)) {
            return;
        }
        if (const auto number = add_removal(removal, file.size)) {
            for (std::uint64_t offset = 0; offset < file.size; offset += piece) {
                store_(*number, spool_.files.read(file, offset, piece));
            }
        }
    }

    // They get what the purges and deletions have left, and the delivery limit comes last.
    void store_discards() {
        slice_.cursor.stored.merge(settled_discards_);
        std::ranges::stable_sort(discards_, {}, [](const SpooledDiscard& one) {
            const auto& removal = one.head.removal;
            return std::pair(removal.discard.value().cause == Discard::Cause::delivery_limit,
                             removal.time);
        });
        std::set<QueueName> postponed;
        for (std::size_t rank = 0; rank < discards_.size(); ++rank) {
            const auto& removal = discards_[rank].head.removal;
            if (rank < most_discards && slice_.cursor.stored.size() < most_removals) {
                store_discard(discards_[rank]);
            } else if (postponed.insert(removal.queue).second) {
                add_gap({removal.queue, removal.is_quorum, removal.discard->first, seal_.instant,
                         "there were too many discards for one backup"});
            }
        }
    }

    void store_discard(const SpooledDiscard& spooled) {
        const auto& removal = spooled.head.removal;
        auto& left = removal.discard->cause == Discard::Cause::delivery_limit
                         ? delivery_limit_bytes_
                         : window_bytes_;
        slice_.cursor.stored.insert(removal.id());
        // All discards together leave as much room as they take.
        const auto number =
            add_removal(removal, discarded_bytes_ + 2 * std::min(spooled.bytes, left));
        if (!number) {
            return;
        }
        store_(*number, encode_removal_head(spooled.head));
        spooled.for_each_entry([&](const UndoEntry& entry) {
            const auto record = encode_undo_entry(entry);
            if (record.size() > left) {
                slice_.table.removals[*number].discard->cut_off =
                    "the node's queues discarded more than one backup stores";
                return;
            }
            left -= record.size();
            discarded_bytes_ += record.size();
            store_(*number, record);
        });
    }

    const UndoSpool& spool_;
    const UndoSeal& seal_;
    const StoreRemoval& store_;
    bool has_too_many_ = false;
    std::vector<SpooledDiscard> discards_;
    std::set<std::string> settled_discards_;           // stored earlier, or excluded
    std::uint64_t window_bytes_ = seal_.window_bytes;  // what is left of each
    std::uint64_t delivery_limit_bytes_ = seal_.delivery_limit_bytes;
    std::uint64_t discarded_bytes_ = 0;  // stored so far
    UndoSlice slice_{{spool_.cursor.instant, seal_.exclude}, {seal_.instant, seal_.covered}};
    std::map<std::uint64_t, std::vector<std::pair<const DataFile*, UndoBatch>>> batches_;  // by run
};

}  // namespace

UndoSlice slice_undo_log(const UndoSpool& spool, const UndoSeal& seal, const StoreRemoval& store) {
    return UndoSlicer(spool, seal, store).run();
}

bool continue_undo_table(UndoTable& table, const UndoTable& earlier, bool had_only_routine) {
    if (table.exclude != earlier.exclude) {
        return false;
    }
    if ((earlier.removals.empty() || had_only_routine) && earlier.gaps.empty()) {
        table.from = std::min(table.from, earlier.from);
    }
    return true;
}

}  // namespace hot_backup
