// Confirmation: asks the person at the terminal before a command does what cannot be undone.
#pragma once

#include "sidecar/cli/output/output.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// False without a terminal, and with --json.
bool is_interactive(const Output& output);
// Whether a person has typed this command and sees its output. False in a script, even on a
// terminal.
bool is_attended(const Output& output);

// Whether the answer is yes. `poll` is called while it waits, and may throw to end that.
bool confirm(const std::string& question, const std::function<void()>& poll);
// Error failed: the answer is not yes.
void confirm_deletion(const std::string& question);

}  // namespace hot_backup
