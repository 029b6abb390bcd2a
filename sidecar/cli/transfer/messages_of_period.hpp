// `messages --since`: prints the messages that `restore --since` would restore.
#pragma once

#include "sidecar/cli/transfer/messages_command.hpp"

namespace hot_backup {

ExitCode messages_of_period_command(const MessagesArguments& arguments, Output& output);

}  // namespace hot_backup
