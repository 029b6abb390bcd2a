// Node files: locates a node's files.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/storage/file_system.hpp"

#include <vector>

namespace hot_backup {

// Where the files of the node are, by their place in the image. Error failed: they are not to be
// seen from here, since the node runs on another machine or in another container; or the repository
// lies within one of them, so that a backup would hold backups.
std::vector<CaptureRoot> roots_of(const NodeDescription& description, const Path& repository);
std::vector<CaptureRoot> single_files_of(const NodeDescription& description);

}  // namespace hot_backup
