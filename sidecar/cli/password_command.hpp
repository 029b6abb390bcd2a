// --password-command: asks another program, such as a password manager, for the password.
#pragma once

#include <string>

namespace hot_backup {

// Runs it with /bin/sh and returns its standard output. It inherits standard error, and standard
// input if that is a terminal. Error failed: it fails or prints no password. Errors never quote the
// command or its output, which may contain the password.
std::string run_password_command(const std::string& command);

}  // namespace hot_backup
