// The commands, one function each. They throw Error; what they return is the exit code of a run
// that did what was asked.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

ExitCode create_command(const Arguments& arguments, Output& output);
ExitCode list_command(const Arguments& arguments, Output& output);
ExitCode show_command(const Arguments& arguments, Output& output);
// What came and went between two backups.
ExitCode diff_command(const Arguments& arguments, Output& output);
// A queue's depth across backups, or the deleted queues.
ExitCode history_command(const Arguments& arguments, Output& output);
ExitCode verify_command(const Arguments& arguments, Output& output);
// `verify --boot`.
ExitCode drill_command(const Arguments& arguments, Output& output);
ExitCode definitions_command(const Arguments& arguments, Output& output);
ExitCode restore_command(const Arguments& arguments, Output& output);
ExitCode restore_into_command(const Arguments& arguments, Output& output);
// Prints messages of a backup's queue, and brings such into a live one.
ExitCode messages_command(const Arguments& arguments, Output& output);
ExitCode import_command(const Arguments& arguments, Output& output);
ExitCode search_command(const Arguments& arguments, Output& output);
ExitCode standby_command(const Arguments& arguments, Output& output);
// For the plugin: the messages that a live queue of this machine holds.
ExitCode fingerprint_command(Output& output);
ExitCode archive_command(const Arguments& arguments, Output& output);
ExitCode copy_command(const Arguments& arguments, Output& output);
ExitCode delete_command(const Arguments& arguments, Output& output);
ExitCode protect_command(const Arguments& arguments, Output& output);
ExitCode unprotect_command(const Arguments& arguments, Output& output);
ExitCode note_command(const Arguments& arguments, Output& output);
ExitCode tag_command(const Arguments& arguments, Output& output);
ExitCode check_command(const Arguments& arguments, Output& output);
ExitCode status_command(const Arguments& arguments, Output& output);
ExitCode unlock_command(const Arguments& arguments, Output& output);
ExitCode prune_command(const Arguments& arguments, Output& output);
// `key ACTION`: of encrypted repositories.
ExitCode key_command(const Arguments& arguments, Output& output);

}  // namespace hot_backup
