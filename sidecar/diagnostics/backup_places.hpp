// Backup places: a node's repository and its copy, and what they prove about the loss of machines.
#pragma once

#include "sidecar/diagnostics/protection_outcome.hpp"

namespace hot_backup {

struct BackupPlace {
    JudgedRepository facts;
    Path location;
    bool is_off_site = false;  // it is on none of the node's own file systems
    bool is_remote = false;    // otherwise it may be another disk of the same machine
};

struct BackupPlaces {
    BackupPlace repository;
    BackupPlace copy;
};

std::optional<OffsiteBackup> find_offsite_backup(const BackupPlaces& places);

// Leaves `drill`, `accepted_warnings` and the facts of both logs to the caller.
MemberFacts gather_member_facts(const std::string& node, const BackupPlaces& places);

// Of the newest backup there that has the node's own part, and lacks no other.
Timestamp instant_of_own_part(const JudgedRepository& facts);

}  // namespace hot_backup
