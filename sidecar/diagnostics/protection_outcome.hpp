// Protection outcome: what a user would get back, in figures and in words.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/diagnostics/backup_facts.hpp"

#include <optional>

namespace hot_backup {

struct OutcomeFacts {
    BackupFacts backups;
    std::optional<Timestamp> elsewhere;  // the instant of the newest backup on other storage
    DrillFact drill;
    bool is_logging = false;
};

// `outcome` in docs/openapi.json.
OrderedJson describe_protection(const OutcomeFacts& facts);

// Whether its newest good backup shows no sign that a restore would fail.
bool is_restorable(const BackupFacts& facts);

}  // namespace hot_backup
