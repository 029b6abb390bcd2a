// Output of a backup's origin: its node, its identity and what it holds.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/lineage/lineage.hpp"

#include <string>

namespace hot_backup {

// "backup ID of rabbit@a: 3 queues, 120 messages". Not escaped for a terminal.
std::string describe_origin(const BackupOrigin& origin);
// The same with its time and age, for the first line of a restore.
std::string describe_restored(const BackupOrigin& origin);
// docs/reference/json.md, "source".
OrderedJson to_json(const BackupOrigin& origin);

void warn_of_missing_nodes(const BackupOrigin& origin, Output& output);
// Names the other identities and timelines that the operator may have meant.
void warn_of_other_data(const std::vector<BackupOrigin>& origins, const BackupOrigin& chosen,
                        Output& output);
// Reports the candidates, and returns the Error usage that lists them.
Error ambiguous_choice(const std::vector<const BackupOrigin*>& candidates, Output& output);

// With --json: one of the backups between which the user must choose.
void print_candidate(const BackupOrigin& candidate, Output& output);

}  // namespace hot_backup
