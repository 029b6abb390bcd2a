// Backup check: turns the facts of a repository into a result of `check`.
#pragma once

#include "sidecar/diagnostics/backup_facts.hpp"

namespace hot_backup {

struct AgeLimit {
    std::chrono::seconds age;
    bool demanded = false;  // by --max-age: having no backup is then a failure
    const char* code_if_none = "";
    const char* code_if_old = "";
};

// Why the backups cannot be relied on, whatever their age.
std::optional<CheckResult> find_backup_failure(const JudgedRepository& facts);

// `fix`: how to get a recent backup.
CheckResult check_backups(const JudgedRepository& facts, const AgeLimit& limit,
                          const std::string& fix);

}  // namespace hot_backup
