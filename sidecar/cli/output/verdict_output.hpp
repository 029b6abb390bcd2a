// Verdict output: prints the condition of a backup and the assessment of a repository.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/maintenance/assessment.hpp"

namespace hot_backup {

// Adds "verdict", "problems" and "checked": docs/json.md.
void add_verdict(OrderedJson& json, const BackupCondition& condition);

// "good", or "degraded: it lacks rabbit@c".
std::string describe_verdict(const JudgedBackup& backup);
// "20261122T073241.512Z of rabbit@a, 3 h old, verified", and the verdict unless it is good.
std::string describe_judged(const JudgedBackup& backup);

// For the plugin: docs/internals/protocol.md, "Node state".
OrderedJson to_json(const Assessment& assessment);

}  // namespace hot_backup
