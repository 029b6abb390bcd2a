// `messages --serve`: many looks into the queues of a backup, for one boot. docs/json.md has the
// questions and the answers.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/sandbox/sandbox.hpp"

namespace hot_backup {

// Answers each line of standard input with one, until its end. A question that makes no sense gets
// an error for an answer; a sandbox that fails throws one.
void serve_messages(const BackupSet& backup, const SandboxOptions& options, Output& output);

}  // namespace hot_backup
