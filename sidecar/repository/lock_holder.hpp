// Lock holder: the content of a lock file. docs/internals/format.md, "The lock".
#pragma once

#include "sidecar/base/process_identity.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace hot_backup {

// A part's share in the one lock of a cluster backup, as its coordinator has assigned it.
struct LockShare {
    std::string token;       // random: two clusters may give their backups the same ID
    std::uint64_t rank = 0;  // unique among the parts and less than `parts`; 0 is the coordinator
    std::uint64_t parts = 1;
};

struct LockHolder {
    ProcessIdentity process;
    std::string command;
    std::string since;
    std::string group;    // the cluster backup whose parts are written; else empty
    std::string backup;   // the ID of the part; empty until it is chosen, and in `lock`
    bool moment = false;  // held only for a short step, so contenders wait
    std::optional<LockShare> share = {};  // not stored: its token is in the name of the claim
};

}  // namespace hot_backup
