// Evidence: the last drill and the last manual copy of a timeline, and the move of its backups to
// another place. Unlike an annotation, it outlasts the backup that it is about.
// docs/internals/format.md, "Evidence".
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>

namespace hot_backup {

enum class EvidenceKind { drill, copy, move };

struct Evidence {
    std::string backup;  // empty: there is none
    Timestamp time;      // of a copy: the backup's instant; otherwise when it happened
    bool passed = false;
    std::string destination = {};
};

// Both ignore storage errors: evidence that is missing leads to a warning.
Evidence read_evidence(const Repository& repository, EvidenceKind kind, const BackupOrigin& origin);
// Keeps evidence about a newer backup.
void record_evidence(const Repository& repository, EvidenceKind kind, const Evidence& evidence);

// The move of that backup's broker to another place, unless it has made a backup here since.
std::optional<Evidence> find_move(const Repository& repository,
                                  const std::vector<BackupOrigin>& origins,
                                  const BackupOrigin& origin);

// Whether backups of this repository were ever copied to the destination, an absolute location.
bool was_copied_to(const Repository& repository, const Path& destination);
// Records that. It also ignores storage errors.
void record_destination(const Repository& repository, const Evidence& first_copy);

}  // namespace hot_backup
