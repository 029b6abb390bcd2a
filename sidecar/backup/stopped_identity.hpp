// Identity of a stopped node: finds in its files what the plugin would report.
// docs/reference/identity.md.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/repository/format/manifest.hpp"
#include "sidecar/restore/node_directory.hpp"

#include <string>

namespace hot_backup {

// Returns the identity, or an empty string if it is unknown. `data` holds the files of `directory`.
std::string find_identity(const NodeDirectory& directory, DataDirectory& data);

// Sets the timeline and the stamp of an offline backup, from the files in and beside its
// `data_dir`. The summary has its identity and instant.
void add_stopped_timeline(Summary& summary);

}  // namespace hot_backup
