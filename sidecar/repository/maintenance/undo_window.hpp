// Undo window: which backups an exact undo of the last day needs, if retention thins that day.
//
// It decides from the summaries, which are the same in every repository of a cluster. So all nodes
// keep their parts of a backup, even if only one part has the event.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

#include <functional>

namespace hot_backup {

// The events of a backup's log that describe its undo table. docs/internals/format.md, "The log".
inline constexpr std::string_view undo_needed_event = "undo";
inline constexpr std::string_view undo_quiet_event = "quiet";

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
    bool is_kept = false;  // for another reason
};

// The indexes of the backups that an undo needs, and that are not kept anyway. The backups are of
// one lineage and oldest first. `may_have_table` is asked only where the content is unknown and the
// answer matters.
std::vector<std::size_t> needed_for_undo(const std::vector<UndoCandidate>& backups, Timestamp time,
                                         const std::function<bool(std::size_t)>& may_have_table);

}  // namespace hot_backup
