// Shell completion: generates a script that completes commands, options, their choices and paths.
// For the names in a repository it runs the program on $PATH: see completion_names.hpp.
#pragma once

#include "sidecar/cli/parsing/command_tree.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// `shell`: "bash", "zsh" or "fish".
std::string completion_script(const CommandTree& tree, std::string_view shell);

}  // namespace hot_backup
