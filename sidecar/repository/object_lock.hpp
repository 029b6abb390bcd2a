// Object lock: makes backups immutable for some days. docs/internals/format.md, "Object lock".
//
// The manifest is locked last, so all data that it references is retained at least as long.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>
#include <map>
#include <mutex>

namespace hot_backup {

// Whether new backups are to be put under object lock.
bool applies_object_lock(const Repository& repository);

// Applies object lock, if configured, to all files that the backup needs and to `file`, its
// manifest, which is committed next. `parent`: a backup that it shares packs with, or empty. `poll`
// is called between requests.
void retain_backup(const Repository& repository, NewFile& file, ManifestReader& manifest,
                   const std::string& parent, const std::function<void()>& poll);

// The same for the manifest of a cluster backup.
void retain_cluster(const Repository& repository, NewFile& file);

// When the backup's object lock expires; nothing if it may be deleted.
std::optional<Timestamp> locked_until(const Repository& repository, std::string_view backup_id);

// For planning a prune: asks the storage about each backup at most once, and not at all while the
// cache has a lock that has not expired. A deletion must still check locked_until(). Thread-safe.
class LockedBackups {
public:
    explicit LockedBackups(const Repository& repository) : repository_(repository) {}

    bool contains(const std::string& backup_id);

private:
    const Repository& repository_;
    std::mutex mutex_;
    std::map<std::string, bool> known_;
};

}  // namespace hot_backup
