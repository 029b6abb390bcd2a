// Backups that nobody can destroy for some days: docs/format.md, "Object lock".
//
// A manifest is retained last. So all that its backup needs is retained at least as long as it is.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

// Gives the manifest its name, which it has with `.tmp` now. Where the operator wants object lock,
// the backup has it afterwards; where the store refuses that, it is not published. `earlier`: a
// backup that it shares packs with, or empty. `poll` is called between requests.
void publish_manifest(const Repository& repository, const std::string& manifest_id,
                      const std::string& earlier, const std::function<void()>& poll);

// For a manifest of a cluster's backup that is about to get its name.
void retain_cluster(const Repository& repository, const Path& temporary);

// Until when the store keeps a backup; nothing when it may be deleted.
std::optional<Timestamp> locked_until(const Repository& repository, std::string_view backup_id);

}  // namespace hot_backup
