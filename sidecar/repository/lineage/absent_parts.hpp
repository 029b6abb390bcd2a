// Absent parts: the parts of a cluster backup that belong in a repository, but are not there.
// docs/reference/clusters.md, "Incomplete copies".
//
// Each node copies its own part, and the first to arrive publishes the cluster manifest. A copy
// does not record which nodes fill it, so that is derived from its contents. A part belongs
// - in the repository where it was created;
// - in a copy that has any part from the same node or repository;
// - in a copy that has a backup of all members, so that a new member's first part is awaited too.
//
// So a node's own repository and its separate copy do not lack the parts of other nodes.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

#include <set>

namespace hot_backup {

// Sets `absent_parts` in the repository's backups, whose lineages are assigned.
void mark_absent_parts(const Repository& repository, std::vector<BackupOrigin>& origins);

// For commands that name their backups. Reads the others at most once, and only if that matters.
class AbsentPartFinder {
public:
    // `repository` outlives it.
    explicit AbsentPartFinder(const Repository& repository) : repository_(repository) {}

    std::vector<std::string> find(const BackupOrigin& origin);

private:
    const Repository& repository_;
    std::vector<BackupOrigin> origins_;
};

// The nodes whose parts of the backup are in any of the repositories.
std::set<std::string> listed_parts(const std::vector<Repository>& repositories,
                                   const BackupOrigin& origin);

// Text to follow "the backup": "lacks the part of rabbit@c here".
std::string describe_absent_parts(const std::vector<std::string>& nodes);

}  // namespace hot_backup
