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
    std::string command;            // it expects the files in the working directory
    bool replaces_earlier = false;  // what the operator has kept so far is outdated
};

// The key and storage settings are those of the first member, whose environment adds `variables`.
// `identity` keeps the command from restoring a replacement that copies to the same place.
RecoveryInstructions recovery_instructions(const std::vector<MemberSettings>& members,
                                           const StoreVariables& variables,
                                           const std::string& identity);

// Where the member's backups are expected to survive it.
std::string recovery_location(const MemberSettings& member);

// A variable that reading that location needs.
struct ReaderSetting {
    std::string_view name;
    std::string value;
    std::string_view file;  // what is in the file that `value` names; empty: it is not a path

    bool is_credentials() const;
};

std::vector<ReaderSetting> reader_settings(const MemberSettings& member, StoreVariables variables);

}  // namespace hot_backup
