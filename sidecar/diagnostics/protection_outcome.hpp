// Protection outcome: what a user would get back, in figures and in words.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/diagnostics/backup_facts.hpp"

#include <optional>

namespace hot_backup {

// The newest recovery point that is not on the node's own file systems.
struct OffsiteBackup {
    RecoveryPoint point;
    std::string volume;  // its directory, if that may be another disk of the same machine
};

struct OutcomeFacts {
    BackupFacts backups;
    std::optional<OffsiteBackup> elsewhere;
    DrillFact drill;
    bool is_logging = false;
    UndoCoverage undo_coverage = UndoCoverage::none;
    std::string accepted_warnings;
    std::string recovery_warning;
    ClockSteps clock_steps = {};
    bool is_of_cluster = false;
};

// `outcome` in docs/openapi.json.
OrderedJson describe_protection(const OutcomeFacts& facts);

// Whether its newest good backup shows no sign that a restore would fail.
bool is_restorable(const BackupFacts& facts);

}  // namespace hot_backup
