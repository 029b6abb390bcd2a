// Output of `create`: reports the node backup that was created.
#pragma once

#include "sidecar/backup/backup.hpp"
#include "sidecar/cli/output/output.hpp"

#include <string>

namespace hot_backup {

// Prints the report, and adds `more` to its JSON summary. With `has_tags`, also reads and prints
// the stored tags.
void print_created(const BackupResult& result, const std::string& repository, bool has_tags,
                   const OrderedJson& more, Output& output);

}  // namespace hot_backup
