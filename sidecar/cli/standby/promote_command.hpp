// `standby promote`: promotes a standby, and makes it the successor of its primary.
#pragma once

#include "sidecar/cli/standby/standby_access.hpp"

namespace hot_backup {

void promote_standby(const StandbyArguments& arguments, Output& output);

}  // namespace hot_backup
