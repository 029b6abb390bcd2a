// Definition commands: the shell commands that remove what was added. An undo only prints them.
#pragma once

#include "sidecar/undo/plan/definition_event.hpp"

namespace hot_backup {

// One line that is safe to paste, such as "rabbitmqctl clear_policy -p / ttl".
std::string removal_command(const DefinitionEvent& addition);
// Whether that command deletes the messages that the addition holds.
bool removal_deletes_messages(const DefinitionEvent& addition);
// The command for a policy or an operator policy.
std::string policy_removal_command(const DefinitionKey& policy);

}  // namespace hot_backup
