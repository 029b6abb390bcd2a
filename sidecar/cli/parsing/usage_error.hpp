// Usage errors: explains a command line that the parser rejected, and suggests what was meant.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/cli/parsing/command_tree.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// `words`: the result of with_command_first(). `reason`: the parser's message, which is used unless
// a command or option is unknown.
Error usage_error(const CommandTree& tree, const std::vector<std::string>& words,
                  const std::string& reason);
Error unknown_command(const CommandTree& tree, const std::string& name);

}  // namespace hot_backup
