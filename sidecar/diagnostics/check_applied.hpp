// Applied settings check: whether the node runs with the values that its files have now.
#pragma once

#include "sidecar/diagnostics/check_settings.hpp"

namespace hot_backup {

// The plugin compares the values, because it has their only parser.
CheckResult check_applied_settings(const SettingsFiles& files, NodeInquiry& node);

}  // namespace hot_backup
