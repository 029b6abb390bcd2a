// Recovery instructions: what to keep away from a broker, and the command that restores with it.
#pragma once

#include "sidecar/broker/node_control.hpp"

namespace hot_backup {

struct RecoveryItem {
    std::string what;
    std::string file;  // empty: it is not a file
};

struct RecoveryInstructions {
    std::vector<RecoveryItem> keep;
    std::string command;  // it expects the files in the working directory
};

// The key and storage settings are those of the first member, whose environment adds `variables`.
RecoveryInstructions recovery_instructions(const std::vector<MemberSettings>& members,
                                           StoreVariables variables);

}  // namespace hot_backup
