// Plugin requests: hidden commands that read one line of JSON from standard input, which keeps
// secrets out of the process list, and print a summary. rabbit_hot_backup_program:request/4.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

ExitCode protection_command(Output& output);
ExitCode probe_command(Output& output);
ExitCode notify_command(Output& output);

}  // namespace hot_backup
