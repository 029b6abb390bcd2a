// Message log check: whether the log captures messages, and whether backups store them.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/diagnostics/backup_facts.hpp"

namespace hot_backup {

struct SpoolStatus {
    std::string pattern;
    std::uint64_t bytes = 0;
    std::uint64_t max_bytes = 0;
    bool dropping = false;
    std::string problem = {};  // why nothing is captured
};

// Nothing if the log is off, or the plugin is too old to have one.
std::optional<SpoolStatus> ask_for_spool_status(const erlang::NodeOptions& node);

struct MessageLogSetup {
    std::optional<SpoolStatus> spool;  // none: only the repository is checked
    bool has_schedule = false;
    bool schedule_needs_all_nodes = false;
};

CheckResult check_message_log(const MessageLogSetup& setup, const BackupFacts& facts);

CheckResult check_logged_period(const LoggedPeriod& period);

}  // namespace hot_backup
