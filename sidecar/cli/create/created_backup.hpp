// Output of `create`: reports the node backup that was created.
#pragma once

#include "sidecar/backup/backup.hpp"
#include "sidecar/cli/output/output.hpp"

#include <string>

namespace hot_backup {

// Prints it, and the summary line with `more` in it. `has_tags`: some were requested, so those
// that were stored are printed.
void print_created(const BackupResult& result, const std::string& repository, bool has_tags,
                   const OrderedJson& more, Output& output);

}  // namespace hot_backup
