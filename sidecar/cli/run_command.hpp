// Runs one command line, for main() and for the worker.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// `words` are the arguments without the program's name. Reports any error to `output`.
ExitCode run_command_line(const std::vector<std::string>& words, Output& output);

}  // namespace hot_backup
