// Lock holder: the content of a lock file. docs/internals/format.md, "The lock".
#pragma once

#include "sidecar/base/process_identity.hpp"

#include <string>

namespace hot_backup {

struct LockHolder {
    ProcessIdentity process;
    std::string command;
    std::string since;
    std::string group;    // the cluster backup whose parts are written; else empty
    std::string backup;   // the ID of the part; empty until it is chosen, and in `lock`
    bool moment = false;  // it holds the file for a short step only: who needs it too waits
};

}  // namespace hot_backup
