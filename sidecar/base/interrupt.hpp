// Interrupt handling: turns SIGINT, SIGTERM and SIGHUP into an Error at the next safe point.
//
// The handler only sets a flag. The work polls it where it can stop, and cleans up by unwinding.
#pragma once

namespace hot_backup {

// Installs the handlers, except for a signal that is ignored already (nohup), without SA_RESTART,
// so that waiting system calls return; ignores SIGPIPE, so that a reader that went away is an error
// of write().
void catch_signals();

// Throws Error (interrupted) once one of the signals has come.
void throw_if_interrupted();

// Whether one of the signals has come, even if it is postponed.
bool was_signalled();

// Lets no signal interrupt for the next seconds. For a command whose change is made, and that has
// yet to report it.
void postpone_interrupts();

}  // namespace hot_backup
