// Backup check: turns the assessment of a repository into a result of `check`.
#pragma once

#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/repository/maintenance/assessment.hpp"

namespace hot_backup {

struct AgeLimit {
    std::chrono::seconds age;
    bool demanded = false;  // by --max-age: having no backup is then a failure
};

// `fix`: how to get a recent backup.
CheckResult check_backups(const Assessment& assessment, const NodeState& node,
                          const AgeLimit& limit, const std::string& fix);

}  // namespace hot_backup
