// Storage check: tests the permissions that backups need at a repository's location.
//
// The probe is a few bytes under a random name, outside the directories that hold backups, so no
// version takes it for a backup and no writer removes it. It needs no lock and gets no object lock.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"

namespace hot_backup {

// Returns what was tested, or throws the Error of the first step that fails. `node`: also needs
// access to a directory; may be null.
std::string check_storage(const Path& location, NodeInquiry* node);

// The directory whose file system holds the location, which may not exist yet.
Path nearest_existing(Path location);

}  // namespace hot_backup
