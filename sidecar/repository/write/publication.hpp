// Publication check: closes the gap between a writer's last check of its lock and its manifest.
//
// A machine can be paused in that gap while another writer takes over and removes its packs. In a
// directory, that writer also removes the temporary manifest, so the rename fails. Object storage
// accepts the late manifest.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Call right after a manifest is published. Error locked: the lock was lost; the manifest has been
// removed again unless its backup is intact.
void confirm_publication(const Repository& repository, const Lock& lock,
                         const std::string& manifest_id);

}  // namespace hot_backup
