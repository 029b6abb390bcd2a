// The undo log's share of the setup plan: whether to turn it on, and what it costs.
#pragma once

#include "sidecar/broker/node_control.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct UndoLogPlan {
    SettingValues changes;
    std::string note;               // what it costs, or why it is off and what that means
    std::uint64_t spool_bytes = 0;  // its limit; 0: the log stays off
};

// Error usage: the log is not wanted, but is already on.
UndoLogPlan plan_undo_log(const std::vector<MemberSettings>& members, bool is_wanted);

}  // namespace hot_backup
