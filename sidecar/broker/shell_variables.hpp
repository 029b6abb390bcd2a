// Reads the variables that a script such as rabbitmq-env.conf assigns, without executing it.
//
// Supports quotes, continuation lines, $NAME, ${NAME} and ${NAME:-default}. Conditions are ignored,
// so the last assignment wins. Command substitutions stay as they are written.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

// Expands references. Those to variables that the script has not assigned use this process's
// environment.
std::map<std::string, std::string> shell_variables(std::string_view script);

// The value of RABBITMQ_`variable`, or else of `variable`; empty if neither is assigned. References
// stay as they are written, because the node's environment may differ from this one.
std::string assigned(std::string_view script, const std::string& variable);

}  // namespace hot_backup
