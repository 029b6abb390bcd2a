// Verdict output: prints the condition of a backup and the assessment of a repository.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/maintenance/assessment.hpp"

namespace hot_backup {

// Adds "verdict", "problems" and "checked": docs/reference/json.md.
void add_verdict(OrderedJson& json, const BackupCondition& condition);
void add_absent_parts(OrderedJson& json, const std::vector<std::string>& nodes);

// For the plugin: docs/internals/protocol.md, "Node state".
OrderedJson to_json(const Assessment& assessment);

}  // namespace hot_backup
