// Applies a setup plan, and proves it with a round and a drill. For `setup`, `run-now` and
// `recover`.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/setup/setup_plan.hpp"

#include <string>

namespace hot_backup {

// `user` is for the broker's log.
void apply_setup(const SetupPlan& plan, NodeControl& node, const std::string& user);

// Both return the summary's `round`. `is_job`: the plugin ends a program that stays silent.
OrderedJson run_reported_round(NodeControl& node, const NodeControl::Waiting& waiting,
                               Output& output);
OrderedJson prove_setup(NodeControl& node, const std::string& user, bool is_job, Output& output);

// `report` is the result of NodeInquiry::protection().
void throw_if_unprotected(const Json& report);

}  // namespace hot_backup
