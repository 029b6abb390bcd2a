// Help: formats `--help` and `help COMMAND` for a terminal of 100 columns.
#pragma once

#include "sidecar/cli/command_tree.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// Examples and the exit codes. `command`: empty for the program itself.
std::string help_footer(std::string_view command);

std::string program_help(const CommandTree& tree);
std::string command_help(const KnownCommand& command);

}  // namespace hot_backup
