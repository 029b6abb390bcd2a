// Keyless check: verifies, without a key, that the stored bytes of an encrypted repository are
// those that were written.
#pragma once

#include "sidecar/repository/maintenance/verify.hpp"
#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct StoredReport {
    struct Finding {
        std::string name;  // of the file in the repository
        std::string reason;
    };
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    // The part of `bytes` in all-zero blocks. Without a key, freed space and lost data look alike.
    std::uint64_t hole_bytes = 0;
    std::vector<Finding> findings;
};

// Reads all backup and key files. Skips packs newer than the newest backup: they are still being
// written or were abandoned, and no backup references them.
StoredReport check_stored(FileSystem& file_system, const Path& repository,
                          const VerifyCallbacks& callbacks);

}  // namespace hot_backup
