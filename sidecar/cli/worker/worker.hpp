// Worker: does the plugin's work on storage, one request at a time. docs/internals/protocol.md,
// "Workers".
//
// Between requests, it keeps only credentials, connections and the list of backups, and has no file
// open. It exits after a failure, so that the next request starts from nothing.
#pragma once

#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

// Serves the requests on standard input, until that ends or one of them fails.
ExitCode run_worker(Output& output);

}  // namespace hot_backup
