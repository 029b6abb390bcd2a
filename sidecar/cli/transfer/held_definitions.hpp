// Held definitions: the commands that declare what a restore has held back on purpose.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct HeldDefinitions {
    std::string key;  // of the command in the summary
    std::string text;
    std::string command;
};

// Shovels and federation upstreams; users and permissions.
std::vector<HeldDefinitions> find_held_definitions(const RestoreArguments& arguments,
                                                   const RestoreResult& result);
void print_held_definitions(const std::vector<HeldDefinitions>& held, Output& output);

}  // namespace hot_backup
