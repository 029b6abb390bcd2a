// Undo window: which backups an exact undo of the last day needs, if retention thins that day.
//
// It decides from the summaries and the metadata, which are the same in every repository of a
// cluster. So all nodes keep their parts of a backup, even if only one part has the event.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

#include <functional>

namespace hot_backup {

enum class UndoContent {
    unknown,  // the backup has no undo table, or its log does not describe it
    quiet,    // the next table repeats what this one claims, except its routine expiries
    needed,   // an event, a gap, or a break in the succession of tables
};

UndoContent undo_content_of(const BackupSummary& summary);

// What the log of a cluster backup says about the undo tables of these parts.
std::vector<LogEvent> merge_undo_events(const std::vector<Summary>& parts, Timestamp time);

struct UndoCandidate {
    const BackupOrigin* origin = nullptr;
    UndoContent content = UndoContent::unknown;
    Counts counts = {};
    std::uint64_t metadata_items = 0;
    bool is_kept = false;  // for another reason
};

// What the summaries do not say about the backup with an index. Each answer costs reads, and is
// requested only where it matters.
struct UndoEvidence {
    std::function<bool(std::size_t)> may_have_table;
    // Since the backup before it: lasting_bindings.hpp. Nothing: it is not known.
    std::function<std::optional<bool>(std::size_t)> has_lost_bindings;
};

// Bounds the reads of one prune if applications delete bindings all day.
inline constexpr std::size_t most_binding_comparisons = 100;

// The indexes of the backups that an undo needs, and that are not kept anyway. The backups are of
// one lineage and oldest first.
std::vector<std::size_t> needed_for_undo(const std::vector<UndoCandidate>& backups, Timestamp time,
                                         const UndoEvidence& evidence);

}  // namespace hot_backup
