// Message server: `messages --serve` answers many requests for a backup's queues in one process,
// `messages --page` a single one. docs/reference/json.md specifies the requests and replies.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/transfer/messages_command.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

namespace hot_backup {

// Answers each line of standard input with one line. An invalid request gets an error reply; an
// unreadable queue throws.
void serve_messages(const BackupSet& backup, const MessagesArguments& arguments, Output& output);

// Answers the request of --page, or reports that it needs a boot. Error usage: it is invalid.
void print_page(const BackupSet& backup, const MessagesArguments& arguments, Output& output);

}  // namespace hot_backup
