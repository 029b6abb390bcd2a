// Shell completion: generates a script that completes commands, options, their choices and paths.
// The script is static: it never runs the program, and so never opens a repository.
#pragma once

#include "sidecar/cli/command_tree.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// `shell`: "bash", "zsh" or "fish".
std::string completion_script(const CommandTree& tree, std::string_view shell);

}  // namespace hot_backup
