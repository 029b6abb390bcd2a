// Append copy: adds backups to a destination that has their predecessor, without listing it. Its
// cost depends only on the new data. docs/internals/format.md, "Copies".
//
// It relies on one fact about the destination, which it checks under the lock: the predecessor's
// manifest is there. It overwrites nothing that another backup needs, and deletes nothing.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>

namespace hot_backup {

struct AppendRequest {
    std::string parent;            // the last backup that was copied
    std::vector<std::string> ids;  // its successors, oldest first
    std::function<std::unique_ptr<Lock>()> lock_target;
};

// The backups of the same node or cluster as `last` that follow `after`, up to `last`.
std::vector<std::string> backups_after(const Repository& source, const std::string& after,
                                       const std::string& last);

// Whether a later backup makes it dispensable: it has no protection, tag or slice of the message
// log, and no undo needs it for an event of its own. False if it cannot be read.
bool is_routine_backup(const Repository& repository, const std::string& id);

// Returns false if a backup needs more than its predecessor and new packs provide. BackupCopy must
// then copy it. The backups before it stay copied.
bool append_copy(const Repository& source, const Repository& target, const AppendRequest& request);

}  // namespace hot_backup
