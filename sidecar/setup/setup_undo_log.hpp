// The undo log's share of the setup plan: whether to turn it on, and the size of its spool.
#pragma once

#include "sidecar/broker/node_control.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct UndoLogPlan {
    SettingValues changes;
    std::string note;               // what it costs, or why it is off and what that means
    std::uint64_t spool_bytes = 0;  // its limit; 0: the log stays off
};

// The spool's limit in bytes for a disk with `headroom` free bytes above disk_free_limit, if
// RabbitMQ has measured that. 0: the disk has no room for a spool.
std::uint64_t undo_spool_limit(std::optional<std::uint64_t> headroom);

// Error usage: the log is not wanted, but is already on.
UndoLogPlan plan_undo_log(const std::vector<MemberSettings>& members, bool is_wanted);

}  // namespace hot_backup
