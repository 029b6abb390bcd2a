// Annotation output: how the commands print and write a backup's annotations
// (repository/annotations.hpp).
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/annotations.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Adds "tags", "protected", "protection", "verified" and "booted": docs/reference/json.md.
void add_annotations(OrderedJson& json, const Annotations& annotations);

// With its age: "never", "intact 3 h, booted 2 d", "CORRUPT 5 min", "intact 3 h, DIFFERS 2 d".
std::string describe_checks(const Annotations& annotations, Timestamp now);
// "by checksums 2026-11-22T07:32:41Z: intact; 41.2 MB in 1.3 s, version 0.1.0".
std::string describe_check(const Check& check, CheckKind kind);
// The same without how and when.
std::string describe_outcome(const Check& check, CheckKind kind);

// Adds a check to the backup's log if it was recorded, and warns if it was not: a read-only
// repository is no reason for a verification to fail. Returns whether it was recorded.
bool report_recording(const Repository& repository, std::string_view backup_id, CheckKind kind,
                      const Check& check, const std::optional<Error>& not_recorded, Output& output);

// What was done is done, also when the log cannot be written to.
void log_or_warn(const Repository& repository, std::string_view backup_id, LogEvent event,
                 Output& output);

}  // namespace hot_backup
