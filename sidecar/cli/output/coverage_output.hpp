// Coverage output: prints which messages a backup lacks or may lack. For a backup without recorded
// coverage, these functions print and add nothing about it.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/format/coverage.hpp"

namespace hot_backup {

// For `create`: prints its warnings and notes, and adds "warnings" and "coverage" to its summary.
void report_creation(const std::vector<std::string>& warnings,
                     const std::optional<Coverage>& coverage, OrderedJson& json, Output& output);
// For `show`: lines of the backup's summary.
void show_coverage(const std::optional<Coverage>& coverage, Output& output);
// For restores: the warnings, without the notes.
void warn_of_coverage(const std::optional<Coverage>& coverage, Output& output);

// Adds "coverage" with its queues and notices.
void add_coverage(OrderedJson& json, const std::optional<Coverage>& coverage);
// Only the totals: the plugin keeps the list of all backups in the broker's memory.
void add_coverage_totals(OrderedJson& json, const std::optional<Coverage>& coverage);

}  // namespace hot_backup
