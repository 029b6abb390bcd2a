// Setup's estimate of the space and the requests that backups take. docs/reference/storage-cost.md.
#pragma once

#include "sidecar/setup/setup_plan.hpp"

#include <cstdint>
#include <string>

namespace hot_backup {

struct NodeDataSize {
    std::uint64_t total = 0;      // 0: the node's files cannot be read from here
    std::uint64_t log = 0;        // the share of the quorum queues' write-ahead log
    std::uint64_t log_limit = 0;  // its size at a rollover; 0: the node has no quorum queue
};

// A paragraph for the operator. It assumes that no two backups share data, that nothing compresses,
// and that all members are like this node.
std::string describe_disk_use(const SetupPlan& plan, const NodeDataSize& data);

// The uploads and requests of continuous copies. Empty for another schedule.
std::string describe_monthly_copies(const SetupPlan& plan);
// The same in one line.
std::string summarize_monthly_copies(const SetupPlan& plan);

// A warning if an existing rule keeps more than an hour of continuous backups. Otherwise empty.
std::string describe_unthinned_backups(const SetupPlan& plan);

}  // namespace hot_backup
