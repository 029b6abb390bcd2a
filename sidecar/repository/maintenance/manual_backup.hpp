// Manual backups: those that a person asked for. The node's retention keeps them for a week.
//
// An event in the manifest's log marks them, so that every copy and every part of a cluster backup
// has the mark from the start. docs/internals/format.md, "The log".
#pragma once

#include "sidecar/repository/format/manifest.hpp"

namespace hot_backup {

inline constexpr std::string_view manual_event = "manual";
inline constexpr std::string_view manual_event_text =
    "created manually: the node's retention keeps it for a week";

bool is_manual(const BackupSummary& summary);

// Nothing unless the backup is manual. The time may have passed.
std::optional<Timestamp> kept_until(const BackupSummary& summary);

}  // namespace hot_backup
