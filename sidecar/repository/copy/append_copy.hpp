// Append copy: adds backups to a destination that has their predecessor, without listing it. Its
// cost depends only on the new data. docs/internals/format.md, "Copies".
//
// Under the lock, it checks that the predecessor's manifest is there, and that each name that it
// writes is free: another broker may have used the same ID. It overwrites and deletes nothing.
#pragma once

#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <map>
#include <set>

namespace hot_backup {

// What the destination has of a backup.
struct CopiedBackup {
    std::vector<std::string> manifests;
    PiecesByPack pieces;
    std::map<std::string, std::string> relocated = {};  // the IDs of such manifests, by node
};

// What appends have learned of a destination. It is valid as long as they hold the same lock.
struct AppendMemory {
    std::string last_id;  // empty before the first append
    CopiedBackup last_copy;
    // The files that it had before, by the beginning of their paths.
    std::map<Path, std::set<Path>> listed;
};

struct AppendRequest {
    std::string parent;            // the last backup that was copied
    std::vector<std::string> ids;  // its successors, oldest first
    std::function<std::shared_ptr<const Lock>()> lock_target;
    AppendMemory* memory = nullptr;  // only for a lock that may be kept
};

// The backups of the same node or cluster as `last` that follow `after`, up to `last`.
std::vector<std::string> backups_after(const Repository& source, const std::string& after,
                                       const std::string& last);

// Whether a later backup makes it dispensable: it is not manual, has no protection, tag or slice of
// the message log, and no undo needs it for an event of its own. False if it cannot be read.
bool is_routine_backup(const Repository& repository, const std::string& id);

// Returns false if a backup needs more than its predecessor and new packs provide. BackupCopy must
// then copy it. The backups before it stay copied.
bool append_copy(const Repository& source, const Repository& target, const AppendRequest& request);

}  // namespace hot_backup
