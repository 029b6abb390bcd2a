// Signs of life: evidence that a broker which is said to be gone still runs.
// docs/reference/recovery-rules.md, "Is the old broker gone?".
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

struct LifeQuestion {
    const Repository& repository;
    const BackupOrigin& newest;                    // the broker's last backup that is known
    std::vector<std::string> own_members;          // of the new broker
    erlang::NodeOptions access;                    // to the new broker
    std::function<void(const std::string&)> note;  // receives what a wait is for
};

// Each of these describes the first sign that it finds, or returns an empty string.

// Asks the nodes of the backup, which takes a few seconds at most.
std::string find_running_node(const LifeQuestion& question);
// Looks for a newer backup. Under a schedule below a minute, it waits until two were due.
std::string find_arriving_copy(const LifeQuestion& question, const std::string& schedule);

// Removes the locks that the broker's machines held when they were lost, instead of waiting for
// their expiry. It waits for two renewals first, and leaves a lock that gets one.
void release_lost_locks(const LifeQuestion& question);

}  // namespace hot_backup
