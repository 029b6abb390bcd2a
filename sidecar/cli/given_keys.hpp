// Given keys: the repository keys and passwords from options, the environment or a prompt.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/encryption/key_source.hpp"

#include <string>

namespace hot_backup {

inline constexpr const char* password_command_variable = "RABBITMQ_HOT_BACKUP_PASSWORD_COMMAND";

// Whether a key file, a password file or a password command is given.
bool names_key(const GivenKeys& keys);
// Error usage: it names both a password file and a password command.
void take_key_from_environment(GivenKeys& keys);

// The source of the given keys. A password is read once, on first use. Without any key, it prompts
// once per repository. `output` receives warnings, and must outlive the result.
KeySource key_source(const GivenKeys& keys, bool json, Output& output);

// Prompts for a line without echo. Error usage: there is no terminal.
std::string ask_terminal(const std::string& question);

}  // namespace hot_backup
