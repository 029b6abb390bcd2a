// Completion names: the hidden command that gives completion scripts the names in a repository.
//
// Standard input has the words of the command line, each ended by NUL. With --bash it has the raw
// line, the part before the cursor, and the text to replace. The command prints one name per line,
// never prompts, runs no password command, and gives up after a few seconds.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

struct CompleteArguments {
    std::string kind;  // "backups", "queues", "vhosts" or "tags"
    bool bash = false;
};
ExitCode complete_command(const CompleteArguments& arguments, Output& output);

}  // namespace hot_backup
