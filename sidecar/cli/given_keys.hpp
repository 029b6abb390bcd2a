// The keys that the command line, the environment and somebody at a terminal give.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/encryption/key_source.hpp"

#include <string>

namespace hot_backup {

inline constexpr const char* password_command_variable = "RABBITMQ_HOT_BACKUP_PASSWORD_COMMAND";

// Whether they have a key file, a password file or a password command.
bool names_key(const GivenKeys& keys);
// Error usage: it names both a password file and a password command.
void take_key_from_environment(GivenKeys& keys);

// What was named; a password is read once, when it is first needed. Where nothing was, a terminal
// is asked, once for each repository. `output` gets the warnings, and outlives their source.
KeySource key_source(const GivenKeys& keys, bool json, Output& output);

// Reads a line that is not shown. Error usage: there is no terminal.
std::string ask_terminal(const std::string& question);

}  // namespace hot_backup
