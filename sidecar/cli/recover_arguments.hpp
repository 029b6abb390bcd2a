// The options and the entry point of `recover-cluster`.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/recovery/cluster_recovery.hpp"

namespace hot_backup {

struct RecoverArguments {
    NodeArguments node;
    cluster_recovery::Request request;
};
ExitCode recover_command(const RecoverArguments& arguments, Output& output);

}  // namespace hot_backup
