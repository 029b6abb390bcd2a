// Output of `history`: docs/reference/json.md.
#pragma once

#include "sidecar/cli/inspect/history_command.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/contents/history/deleted_queues.hpp"
#include "sidecar/contents/history/emptied_queues.hpp"
#include "sidecar/contents/history/queue_history.hpp"
#include "sidecar/repository/maintenance/logged_period.hpp"

namespace hot_backup {

// The broker that the suggested commands restore into.
struct HistoryTarget {
    std::string node;
    std::string replaced = {};  // the identity of the history's broker, if it is another one

    // `newest` is the last backup of the history's broker.
    static HistoryTarget of(const std::vector<BackupOrigin>& origins, const BackupOrigin& newest);
};

void print_unreadable_backups(std::vector<UnreadableBackup> backups, Output& output);
// Prints the history of a queue that exists in some backup.
void print_history(const QueueHistory& history, const std::optional<LoggedPeriod>& logged,
                   const HistoryTarget& target, const HistoryArguments& arguments, Output& output);
void print_deleted_queues(const DeletedQueues& deleted, const BackupOrigin& newest,
                          const HistoryTarget& target, const HistoryArguments& arguments,
                          Output& output);
// Only as JSON.
void print_backlogs(const std::vector<QueueBacklog>& backlogs, Output& output);

}  // namespace hot_backup
