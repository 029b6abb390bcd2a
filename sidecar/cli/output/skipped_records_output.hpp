// Output of the metadata records that a command could not interpret.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/definitions/skipped_record.hpp"

#include <string>

namespace hot_backup {

// A warning for each, which ends with `consequence`; with --json a line of type "skipped".
void print_skipped(const SkippedRecords& records, const std::string& backup,
                   const std::string& consequence, Output& output);

}  // namespace hot_backup
