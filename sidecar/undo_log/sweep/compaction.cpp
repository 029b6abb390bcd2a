#include "sidecar/undo_log/sweep/compaction.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/undo_log/classic_runs.hpp"
#include "sidecar/undo_log/sweep/live_spool.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class SpoolCompaction {
public:
    SpoolCompaction(std::string directory, const UndoSpool& spool)
        : directory_(std::move(directory)), spool_(spool) {}

    std::uint64_t run() {
        const ClassicRuns runs(spool_, now());
        add_needs(runs.waiting(), spool_.cursor.covered);
        for (const auto& removal : runs.removals()) {
            if (!spool_.cursor.stored.contains(removal.head.removal.id())) {
                add_needs(removal.keys, Timestamp());
            }
        }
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
    struct Need {
        KeySet keys;
        Timestamp since;  // older batches are not needed
    };

    static constexpr std::uint64_t small_file = std::uint64_t{1} << 20;

    void add_needs(const KeysByRun& keys, Timestamp since) {
        for (const auto& [run, ranges] : keys) {
            needs_.emplace(run, Need{KeySet(ranges), since});
        }
    }

    bool is_needed(const UndoBatch& batch) const {
        const auto [first, end] = needs_.equal_range(batch.run);
        return std::any_of(first, end, [&](const auto& entry) {
            const Need& need = entry.second;
            return batch.time >= need.since && need.keys.find(batch.first, batch.end) != nullptr;
        });
    }

    // A file that is mostly needed stays as it is, so a backlog is not copied again and again.
    void compact_batches(const DataFile& file) {
        std::vector<UndoBatch> needed;
        std::uint64_t bytes = 0;
        spool_.for_each_batch(file, [&](const UndoBatch& batch) {
            if (is_needed(batch)) {
                needed.push_back(batch);
                bytes += batch.size;
            }
        });
        if (needed.empty()) {
            remove_tree(directory_ + '/' + file.path);
        } else if (file.size >= small_file && 2 * bytes >= file.size) {
            kept_ += file.size;
        } else {
            rewrite(file, needed);
        }
    }

    void rewrite(const DataFile& file, const std::vector<UndoBatch>& needed) {
        auto& output = output_ ? *output_ : output_.emplace(directory_);
        for (const auto& batch : needed) {
            output.append(spool_.files.read(file, batch.offset, batch.size));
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
    std::multimap<std::uint64_t, Need> needs_;  // by run
    std::optional<SpoolReplacement> output_;
    std::vector<DataFile> replaced_;  // by the output
    std::uint64_t kept_ = 0;
};

}  // namespace

std::uint64_t compact_undo_spool(const std::string& directory, const UndoSpool& spool) {
    return SpoolCompaction(directory, spool).run();
}

}  // namespace hot_backup
