// Message log output: a backup's slice for `show`, and a queue's logged period for `history`.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/maintenance/logged_period.hpp"

namespace hot_backup {

// Both do nothing without a slice.
void show_slice(const std::optional<SliceSummary>& slice, Output& output);
void add_slice_summary(OrderedJson& json, const std::optional<SliceSummary>& slice);

void print_logged_period(const LoggedPeriod& period, Output& output);

}  // namespace hot_backup
