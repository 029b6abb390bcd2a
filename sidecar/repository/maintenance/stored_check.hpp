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
    // Of these, blocks of zeros. Without a key, freed space cannot be told from lost data.
    std::uint64_t hole_bytes = 0;
    std::vector<Finding> findings;
};

// Reads all files of backups and keys. Packs that are newer than the newest backup are left out:
// somebody writes them just now, or never came to their end, and nobody needs them.
StoredReport check_stored(FileSystem& file_system, const Path& repository,
                          const VerifyCallbacks& callbacks);

}  // namespace hot_backup
