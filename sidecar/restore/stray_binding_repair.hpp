// Stray binding repair: removes bindings that would keep a virtual host from starting from a
// restored node's metadata. See definitions/stray_bindings.hpp.
//
// Every cluster node has all metadata in Mnesia, so this reads Mnesia rather than the backup's
// snapshot, which only one part of a cluster backup has. The bindings are deleted by a transaction
// appended to Mnesia's log, which the node replays at startup. The table files are unchanged, and
// startup does not depend on this program.
#pragma once

#include "sidecar/definitions/stray_binding.hpp"
#include "sidecar/storage/file_system.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// `directory`: the data directory of a node that uses Mnesia. Does nothing if it has no log.
// Returns the removed bindings.
std::vector<StrayBinding> remove_stray_bindings(const Path& directory, const std::string& node);

}  // namespace hot_backup
