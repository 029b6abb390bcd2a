// The node copies a new backup to its destination at once. `create` waits for that, because the
// next command may promote a standby, or discard the machine.
#pragma once

#include "erlang_port/node_connection.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Returns false, and adds a warning, unless the backup has its copy or is not to have one. It
// throws nothing, because the backup itself is complete.
bool await_copies(const erlang::NodeOptions& node, const std::string& backup,
                  std::vector<std::string>& warnings);

}  // namespace hot_backup
