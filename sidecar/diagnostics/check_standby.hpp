// Standby check: whether a standby follows its source, and how far it lags.
#pragma once

#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/standby/standby_operations.hpp"

namespace hot_backup {

// `max_lag` is in addition to its delay.
CheckResult check_active_standby(Broker& standby, const StandbyView& view,
                                 std::chrono::seconds max_lag);

}  // namespace hot_backup
