// The lock of a repository for a command that changes it.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/repository.hpp"

#include <chrono>
#include <memory>
#include <string_view>

namespace hot_backup {

// Between two attempts of a frequent schedule's copy.
inline constexpr std::chrono::seconds frequent_lock_pause{2};

// Set in a worker: only the schedule has those write to a repository.
bool& works_for_schedule();

// Waits for another writer for as long as the operator wants, and says so once. A signal ends the
// waiting. Errors as of wait_for_lock().
std::unique_ptr<Lock> lock_for_writing(
    const Repository& repository, std::string_view command, std::chrono::seconds patience,
    Output& output, std::chrono::milliseconds longest_pause = std::chrono::milliseconds::max(),
    const std::optional<LockShare>& share = {});

}  // namespace hot_backup
