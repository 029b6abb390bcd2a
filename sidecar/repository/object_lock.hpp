// Backups that nobody can destroy for some days: docs/internals/format.md, "Object lock".
//
// A manifest is retained last. So all that its backup needs is retained at least as long as it is.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

// Applies object lock, where the operator wants it, to all that the backup needs and to `file`, its
// manifest, which is committed next. `parent`: a backup that it shares packs with, or empty. `poll`
// is called between requests.
void retain_backup(const Repository& repository, NewFile& file, ManifestReader& manifest,
                   const std::string& parent, const std::function<void()>& poll);

// The same for the manifest of a cluster backup.
void retain_cluster(const Repository& repository, NewFile& file);

// Until when the store keeps a backup; nothing when it may be deleted.
std::optional<Timestamp> locked_until(const Repository& repository, std::string_view backup_id);

}  // namespace hot_backup
