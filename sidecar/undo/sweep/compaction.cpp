#include "sidecar/undo/sweep/compaction.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/undo/log/classic_runs.hpp"
#include "sidecar/undo/sweep/live_spool.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class SpoolCompaction {
public:
    SpoolCompaction(std::string directory, const UndoSpool& spool)
        : directory_(std::move(directory)), spool_(spool) {}

    std::uint64_t run(std::uint64_t discard_room) {
        const ClassicRuns runs(spool_, now());
        add_needs(runs.waiting(), spool_.cursor.covered, Use::essential);
        for (const auto& removal : runs.removals(Timestamp::max())) {
            if (!spool_.cursor.stored.contains(removal.head.removal.id())) {
                add_needs(removal.keys, Timestamp(),
                          removal.head.removal.discard ? Use::discard : Use::essential);
            }
        }
        share_among_discards(discard_room);
        for (const auto& file : spool_.batches) {
            throw_if_interrupted();
            compact_batches(file);
        }
        commit();
        if (!spool_.marks.empty()) {
            output_.emplace(directory_).append(runs.compacted());
            replaced_ = spool_.marks;
            commit();
        }
        return kept_;
    }

private:
    enum class Use { none, discard, essential };
    struct Need {
        KeySet keys;
        Timestamp since;  // older batches are not needed
        Use use = Use::none;
    };
    // What stays of one file.
    struct Remainder {
        std::vector<UndoBatch> batches;
        SharedRecords shared;
    };

    static constexpr std::uint64_t small_file = std::uint64_t{1} << 20;

    void add_needs(const KeysByRun& keys, Timestamp since, Use use) {
        for (const auto& [run, ranges] : keys) {
            needs_.emplace(run, Need{KeySet(ranges), since, use});
        }
    }

    Use use_of(const UndoBatch& batch) const {
        const auto [first, end] = needs_.equal_range(batch.run);
        auto use = Use::none;
        for (auto entry = first; entry != end && use != Use::essential; ++entry) {
            const Need& need = entry->second;
            if (batch.time >= need.since && need.keys.find(batch.first, batch.end) != nullptr) {
                use = need.use;
            }
        }
        return use;
    }

    // The smallest demands are met first, so one queue's flood costs the others nothing.
    void share_among_discards(std::uint64_t room) {
        const auto is_discard = [](const auto& entry) { return entry.second.use == Use::discard; };
        if (std::ranges::none_of(needs_, is_discard)) {
            return;
        }
        for (const auto& file : spool_.batches) {
            spool_.for_each_batch(file, [&](const UndoBatch& batch) {
                if (use_of(batch) == Use::discard) {
                    shares_[batch.run] += spool_.full_size(file, batch);
                }
            });
        }
        std::multimap<std::uint64_t, std::uint64_t> runs_by_demand;
        for (const auto& [id, demand] : shares_) {
            runs_by_demand.emplace(demand, id);
        }
        std::uint64_t unserved = shares_.size();
        for (const auto& [demand, id] : runs_by_demand) {
            shares_[id] = std::min(demand, room / unserved);
            room -= shares_[id];
            --unserved;
        }
    }

    // A file that is mostly needed stays as it is, so a backlog is not copied again and again.
    void compact_batches(const DataFile& file) {
        Remainder needed;
        std::uint64_t bytes = 0;
        std::uint64_t discarded = 0;
        spool_.for_each_batch(file, [&](const UndoBatch& batch) {
            const auto use = use_of(batch);
            if (use == Use::essential) {
                bytes += keep(file, batch, needed);
            } else if (use == Use::discard && take_share(file, batch)) {
                discarded += keep(file, batch, needed);
            }
        });
        if (needed.batches.empty()) {
            remove_tree(directory_ + '/' + file.path);
        } else if (file.size >= small_file && 2 * bytes + discarded >= file.size) {
            kept_ += file.size;
        } else {
            rewrite(file, needed);
        }
    }

    bool take_share(const DataFile& file, const UndoBatch& batch) {
        const auto size = spool_.full_size(file, batch);
        const bool fits = size <= shares_[batch.run];
        shares_[batch.run] -= fits ? size : 0;
        return fits;
    }

    // Returns the bytes that this adds.
    std::uint64_t keep(const DataFile& file, const UndoBatch& batch, Remainder& needed) const {
        needed.batches.push_back(batch);
        auto added = batch.size;
        for (const auto& [offset, size] : spool_.shared_records(file, batch)) {
            added += needed.shared.emplace(offset, size).second ? size : 0;
        }
        return added;
    }

    void rewrite(const DataFile& file, const Remainder& needed) {
        auto& output = output_ ? *output_ : output_.emplace(directory_);
        std::map<std::uint64_t, std::uint64_t> moved;
        for (const auto& [offset, size] : needed.shared) {
            moved.emplace(offset, output.size());
            output.append(spool_.files.read(file, offset, size));
        }
        for (const auto& batch : needed.batches) {
            output.append(spool_.moved_record(file, batch, output.size(), moved));
        }
        replaced_.push_back(file);
        if (output.size() >= 8 * small_file) {
            commit();
        }
    }

    void commit() {
        if (!output_) {
            return;
        }
        kept_ += output_->size();
        output_->commit(replaced_.back().path);
        output_.reset();
        replaced_.pop_back();
        for (const auto& file : replaced_) {
            remove_tree(directory_ + '/' + file.path);
        }
        replaced_.clear();
    }

    std::string directory_;
    const UndoSpool& spool_;
    std::multimap<std::uint64_t, Need> needs_;       // by run
    std::map<std::uint64_t, std::uint64_t> shares_;  // the bytes left for each run's discards
    std::optional<SpoolReplacement> output_;
    std::vector<DataFile> replaced_;  // by the output
    std::uint64_t kept_ = 0;
};

}  // namespace

std::uint64_t compact_undo_spool(const std::string& directory, const UndoSpool& spool,
                                 std::uint64_t discard_room) {
    return SpoolCompaction(directory, spool).run(discard_room);
}

}  // namespace hot_backup
