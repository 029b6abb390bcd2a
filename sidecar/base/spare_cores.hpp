// Spare cores: how many threads may compute beside the one that runs a command.
#pragma once

namespace hot_backup {

// One less than the cores that this process may run on, and at most seven.
unsigned spare_cores();
// Sets spare_cores() to 0. For commands that the plugin starts: they share the broker's cores.
void leave_spare_cores();

}  // namespace hot_backup
