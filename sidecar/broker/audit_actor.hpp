// Who runs this command, for the node's audit log: docs/reference/status.md, "Audit".
#pragma once

#include "erlang_port/term.hpp"

#include <string>

namespace hot_backup {

std::string operating_system_user();

// As rabbit_hot_backup_jobs:actor().
erlang::Term audit_actor();

}  // namespace hot_backup
