// A temporary directory on another file system than the brokers', as an off-site copy needs.
#pragma once

#include "sidecar/base/random_uuid.hpp"

#include <filesystem>

namespace schedule_tests {

struct OtherDisk {
    OtherDisk() { std::filesystem::create_directory(path); }
    OtherDisk(const OtherDisk&) = delete;
    OtherDisk& operator=(const OtherDisk&) = delete;
    ~OtherDisk() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }

    std::filesystem::path path = "/dev/shm/hot-backup-test-" + hot_backup::random_uuid();
};

}  // namespace schedule_tests
