// The faults of a machine that a test injects into running processes: its clock is set, and its
// off-site storage is slow. The test and the processes map one file, so a change is immediate.
//
// machine_faults.cpp is preloaded into the brokers, and linked into a copy of the program.
// libfaketime would not reach the program, which is linked statically.
#pragma once

#include <atomic>
#include <cstdint>

namespace ordinary {

// The path of the file.
inline constexpr const char* machine_faults_variable = "HOT_BACKUP_TEST_MACHINE_FAULTS";

struct MachineFaults {
    // Never negative, because the times of files keep following the true clock.
    std::atomic<std::int64_t> seconds_behind;
    // For each sync of a file below a directory named "copies".
    std::atomic<std::int64_t> sync_milliseconds;
};

}  // namespace ordinary
