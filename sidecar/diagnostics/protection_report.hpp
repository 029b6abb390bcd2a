// Protection report: the answer to GET /protection, for one node or for a cluster.
#pragma once

#include "sidecar/diagnostics/backup_facts.hpp"

namespace hot_backup {

struct ProtectionReport {
    ProtectionVerdict verdict;
    bool is_standby = false;
    OrderedJson outcome;
    BackupSketch last_backup;
    DrillFact last_drill;
    RecoveryPoint last_copy;
};

OrderedJson protection_json(const ProtectionReport& report);

// The problems in such a report, including the accepted ones.
std::vector<CheckResult> problems_in_report(const Json& report);

}  // namespace hot_backup
