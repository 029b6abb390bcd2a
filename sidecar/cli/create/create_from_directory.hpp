#pragma once

#include "sidecar/cli/create/create_command.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

// `create --from-directory`: backs up a node that is not running from its remaining files.
ExitCode create_from_directory_command(const CreateArguments& arguments, Output& output);

}  // namespace hot_backup
