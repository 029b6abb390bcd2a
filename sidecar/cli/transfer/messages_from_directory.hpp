// `messages --from-directory`: prints a queue of a stopped node from its files, which are only
// read.
#pragma once

#include "sidecar/cli/transfer/messages_command.hpp"

namespace hot_backup {

// Error damaged, after all readable messages were printed: some of the queue's are or may be lost.
ExitCode messages_from_directory_command(const MessagesArguments& arguments, Output& output);

}  // namespace hot_backup
