// Identity of a stopped node: finds in its files what the plugin would report. docs/identity.md.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/restore/node_directory.hpp"

#include <string>

namespace hot_backup {

// `data` holds the files of `directory`. Empty if they do not tell it.
std::string find_identity(const NodeDirectory& directory, DataDirectory& data);

}  // namespace hot_backup
