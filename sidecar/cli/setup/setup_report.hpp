// Setup report: prints the plan of `setup` and its recovery instructions, and returns their JSON.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/setup/setup_estimate.hpp"
#include "sidecar/setup/setup_recovery.hpp"

namespace hot_backup {

OrderedJson report_setup_plan(const SetupPlan& plan, const NodeDataSize& data, Output& output);

OrderedJson recovery_json(const RecoveryInstructions& recovery);
void print_recovery_instructions(const RecoveryInstructions& recovery, Output& output);

}  // namespace hot_backup
