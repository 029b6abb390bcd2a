// Command line: parses and validates the arguments of the program.
#pragma once

#include "sidecar/cli/invocation.hpp"

#include <string>
#include <variant>
#include <vector>

namespace hot_backup {

// A command to run, or text to print: help, the version or a completion script.
using ParsedCommandLine = std::variant<Invocation, std::string>;

// `words` excludes the program's name. Error usage.
ParsedCommandLine parse_command_line(std::vector<std::string> words);

}  // namespace hot_backup
