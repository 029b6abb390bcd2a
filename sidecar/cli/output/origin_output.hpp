// Output of a backup's origin: its node, its identity and what it holds.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/repository/maintenance/lineage.hpp"

#include <string>

namespace hot_backup {

// "rabbit@a" or "cluster prod". Not escaped for a terminal, like the next one.
std::string source_name(const BackupOrigin& origin);
// "backup ID of rabbit@a: 3 queues, 120 messages".
std::string describe_origin(const BackupOrigin& origin);
// docs/json.md, "source".
OrderedJson to_json(const BackupOrigin& origin);

}  // namespace hot_backup
