// Backup summary: the fields that `create`, `list` and `show` print, as text and as JSON.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/format/manifest.hpp"

#include <string>

namespace hot_backup {

// Adds the JSON fields that node and cluster backups share.
void add_summary(OrderedJson& json, const BackupSummary& summary, std::uint64_t new_bytes,
                 const std::optional<std::string>& erlang_version = {});
// The JSON summary of a node backup or a part.
OrderedJson to_json(const std::string& backup_id, const Summary& summary);
// "3 vhosts, 12 queues, ...": what it holds, for people.
std::string describe_counts(const Counts& counts);
// "6.1 ms (0.9 ms to stop everything, 5.2 ms held), 1 attempt, 3 passes".
std::string describe_cut(const CutSummary& cut);

// Warns if the backup is not bootable, and therefore lacks most definitions.
void warn_of_synthesized_metadata(const std::string& backup_id, const BackupSummary& summary,
                                  Output& output);

}  // namespace hot_backup
