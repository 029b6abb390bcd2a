// Missing data: finds backups whose files are gone, without reading their contents. Nothing is
// recorded, so a backup is good again as soon as its files are back.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <set>
#include <string>

namespace hot_backup {

// By one listing. Compares at most 1,000 manifests with it, unless one of them lacks a pack.
// `only`: the ID of the one backup to examine, or empty for all.
std::set<std::string> backups_with_missing_packs(const Repository& repository,
                                                 const std::string& only = "");

enum class InspectionDepth {
    routine,   // opens the packs on a disk; costs no request in object storage
    thorough,  // also reads the file lists, and compares the lengths of the packs with them
};

struct BackupInspection {
    std::string problem;       // why a restore would fail; empty if nothing was found
    bool is_archived = false;  // it needs a pack in cold storage
};

BackupInspection inspect_backup(const Repository& repository, const std::string& id,
                                InspectionDepth depth);

}  // namespace hot_backup
