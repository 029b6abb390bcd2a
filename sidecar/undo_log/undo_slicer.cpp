#include "sidecar/undo_log/undo_slicer.hpp"

#include "sidecar/undo_log/classic_runs.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The cursor names them all, and must fit into one request. The others wait for the next backup.
constexpr std::size_t most_removals = 10'000;

class UndoSlicer {
public:
    UndoSlicer(const UndoSpool& spool, const UndoSeal& seal, const StoreRemoval& store)
        : spool_(spool), seal_(seal), store_(store) {}

    UndoSlice run() {
        store_quorum_queues();
        store_classic_queues();
        if (has_too_many_) {
            for (const bool is_quorum : {false, true}) {
                add_gap({{},
                         is_quorum,
                         {},
                         seal_.instant,
                         "there were too many purges and deletions for one backup"});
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

    // Returns its number, or nothing if it is deferred.
    std::optional<std::size_t> add_removal(const LoggedRemoval& removal, std::uint64_t bytes) {
        if (!seal_.has_room(bytes)) {
            slice_.cursor.stored.erase(removal.id());
            slice_.deferred.push_back(removal);
            add_gap({removal.queue, removal.is_quorum, removal.time, removal.time,
                     "the repository had no room for a purge or deletion, which the undo log keeps "
                     "until it has"});
            return std::nullopt;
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
        std::vector<ClassicRemoval> removals;
        for (auto& removal : runs.removals()) {
            if (removal.finished && claim(removal.head.removal, *removal.finished)) {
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
            add_gap({queue, false, {}, seal_.instant, "the undo log or the queue did not respond"});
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
            for (const auto& [file, batch] : batches_.at(run)) {
                at_most += batch.size;
            }
        }
        const auto number = add_removal(removal.head.removal, at_most);
        if (!number) {
            return;
        }
        store_(*number, encode_removal_head(removal.head));
        for (const auto& [run, ranges] : removal.keys) {
            const KeySet keys(ranges);
            const auto store_if_removed = [&](const UndoEntry& entry) {
                if (keys.find(entry.key) != nullptr) {
                    store_(*number, encode_undo_entry(entry));
                }
            };
            for (const auto& [file, batch] : batches_.at(run)) {
                if (keys.find(batch.first, batch.end) != nullptr) {
                    spool_.for_each_entry(*file, batch, store_if_removed);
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
    }

    void store_quorum(const DataFile& file) {
        constexpr std::uint64_t piece = std::uint64_t{1} << 20;
        if (!read_first_record(spool_.files, file.path)) {
            slice_.cursor.stored.insert(file.path.substr(0, file.path.rfind(removal_suffix)));
            add_gap({{}, true, {}, seal_.instant, "the spool of the undo log was corrupt"});
            return;
        }
        const auto removal = read_removal_head(spool_.files, file.path).removal;
        if (!claim(removal, removal.time)) {
            return;
        }
        if (const auto number = add_removal(removal, file.size)) {
            for (std::uint64_t offset = 0; offset < file.size; offset += piece) {
                store_(*number, spool_.files.read(file, offset, piece));
            }
        }
    }

    const UndoSpool& spool_;
    const UndoSeal& seal_;
    const StoreRemoval& store_;
    bool has_too_many_ = false;
    UndoSlice slice_{{spool_.cursor.instant, seal_.exclude}, {seal_.instant, seal_.covered}};
    std::map<std::uint64_t, std::vector<std::pair<const DataFile*, UndoBatch>>> batches_;  // by run
};

}  // namespace

UndoSlice slice_undo_log(const UndoSpool& spool, const UndoSeal& seal, const StoreRemoval& store) {
    return UndoSlicer(spool, seal, store).run();
}

}  // namespace hot_backup
