// Verbosity: how much a command prints. Errors and warnings are printed at every level.
#pragma once

namespace hot_backup {

enum class Verbosity {
    silent,  // --quiet for a command that does something: its report is printed only on failure
    quiet,   // --quiet for a command that prints data: no progress and no notes
    normal,
    verbose,  // also the repository, each phase and the total time, on standard error
};

}  // namespace hot_backup
