// --password-command: asks another program, such as a password manager, for the password.
#pragma once

#include <string>
#include <vector>

namespace hot_backup {

class PasswordCommand {
public:
    // Keeps the environment as it is now: the variables of the node's object storage, which are
    // added later, must not steer the operator's command.
    explicit PasswordCommand(std::string command);

    // Runs it with /bin/sh and returns its standard output. It inherits standard error, and
    // standard input if that is a terminal. Error failed: it fails or prints no password. Errors
    // never quote the command or its output, which may contain the password.
    std::string operator()() const;

private:
    std::string command_;
    std::vector<std::string> environment_;
};

}  // namespace hot_backup
