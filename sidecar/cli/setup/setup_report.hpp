// Setup report: prints the plan of `setup` and its recovery instructions, and returns their JSON.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/setup/setup_estimate.hpp"
#include "sidecar/setup/setup_recovery.hpp"

namespace hot_backup {

// The brief form has what changes, what needs consent, and what is left unprotected.
enum class SetupForm { brief, full };

OrderedJson report_setup_plan(const SetupPlan& plan, const SetupWishes& wishes,
                              const NodeDataSize& data, SetupForm form, Output& output);

OrderedJson recovery_json(const RecoveryInstructions& recovery);
void print_recovery_instructions(const RecoveryInstructions& recovery, const SetupPlan& plan,
                                 SetupForm form, Output& output);

}  // namespace hot_backup
