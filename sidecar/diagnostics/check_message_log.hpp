// Message log check: whether the log captures messages, and whether backups store them.
#pragma once

#include "sidecar/diagnostics/backup_facts.hpp"

namespace hot_backup {

struct MessageLogSetup {
    std::optional<SpoolStatus> spool;  // none: only the repository is checked
    bool has_schedule = false;
    bool schedule_needs_all_nodes = false;
};

CheckResult check_message_log(const MessageLogSetup& setup, const BackupFacts& facts);

// `spool`: none if the undo log is off, which is not a problem.
CheckResult check_undo_log(const std::optional<SpoolStatus>& spool);
UndoCoverage undo_coverage_of(const std::optional<SpoolStatus>& spool);

CheckResult check_logged_period(const LoggedPeriod& period);

}  // namespace hot_backup
