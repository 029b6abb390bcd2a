// Recovery instructions: what to keep away from a broker, and the command that uses it.
#pragma once

#include "sidecar/broker/node_control.hpp"
#include "sidecar/broker/recovery_file.hpp"

namespace hot_backup {

struct RecoveryItem {
    std::string what;
    std::string file;  // empty: it is not a file
};

struct RecoveryInstructions {
    std::vector<RecoveryItem> keep;
    std::string command;            // it expects the files in the working directory
    bool replaces_earlier = false;  // what the operator has kept so far is outdated
    bool is_new_file = false;       // a recovery file has just been written
};

// The key and storage settings are those of the first member, whose environment adds `variables`.
// `identity` keeps the command from restoring a replacement that copies to the same place.
RecoveryInstructions recovery_instructions(const std::vector<MemberSettings>& members,
                                           const StoreVariables& variables,
                                           const std::string& identity);

// For a broker with a recovery file at that path.
RecoveryInstructions recovery_instructions(const RecoveryFile& file, const std::string& path,
                                           std::size_t members);

// Where the member's backups are expected to survive it.
std::string recovery_location(const MemberSettings& member);
// Those of all members, each once.
std::vector<std::string> recovery_locations(const std::vector<MemberSettings>& members);
// The file with the key of that location. Empty if there is none.
std::string recovery_key_file(const MemberSettings& member);

// A variable that reading that location needs.
struct ReaderSetting {
    std::string_view name;
    std::string value;
    std::string_view file;  // what is in the file that `value` names; empty: it is not a path

    bool is_credentials() const;
};

std::vector<ReaderSetting> reader_settings(const MemberSettings& member, StoreVariables variables);
// The same, and those that only writing needs.
std::vector<ReaderSetting> destination_settings(const MemberSettings& member,
                                                StoreVariables variables);

}  // namespace hot_backup
