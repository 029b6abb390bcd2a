// Takes out of a restored node's metadata what would keep a virtual host from starting:
// definitions/stray_bindings.hpp.
//
// Each node of a cluster has the whole of the metadata in its Mnesia, so this looks there, not into
// the backup's snapshot, which only one part of a cluster's backup has. The bindings are deleted by
// a transaction at the end of Mnesia's log, which the node carries out when it starts: the files of
// the tables stay as they are, and no program of ours is needed at the start.
#pragma once

#include "sidecar/definitions/stray_binding.hpp"
#include "sidecar/storage/file_system.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// `directory`: the data directory of a node that has its metadata in Mnesia; nothing is done where
// it has no log. Returns the bindings that it has no longer.
std::vector<StrayBinding> remove_stray_bindings(const Path& directory, const std::string& node);

}  // namespace hot_backup
