// Help: formats `--help` and `help COMMAND` for a terminal of 100 columns.
#pragma once

#include "sidecar/cli/parsing/command_tree.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// The examples, followed by the exit codes.
std::string help_footer(std::string_view examples);

// The help of a command, or of the program if `name` is empty. Error usage: unknown command.
std::string help_for(const CommandTree& tree, const std::string& name);

// For `--help` without --verbose: as help_for(), but `restore` lists only its essential options.
std::string essential_help_for(const CommandTree& tree, const std::string& name);

// For `-h`: one screen of 80 by 24. That of the program, unless `name` is a command.
std::string short_help_for(const CommandTree& tree, const std::string& name);

}  // namespace hot_backup
