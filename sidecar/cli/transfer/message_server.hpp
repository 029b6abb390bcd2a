// Message server: `messages --serve` answers many requests for a backup's queues with one sandbox
// boot. docs/json.md specifies the requests and replies.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/sandbox/sandbox.hpp"

namespace hot_backup {

// Answers each line of standard input with one, until its end. A question that makes no sense gets
// an error for an answer; a sandbox that fails throws one.
void serve_messages(const BackupSet& backup, const SandboxOptions& options, Output& output);

}  // namespace hot_backup
