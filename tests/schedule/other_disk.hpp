// A temporary directory on another disk than the brokers', as an off-site copy needs. Only this
// thread and its later children see that disk, so create it before the brokers.
#pragma once

#include "tests/harness/paths.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/skip.hpp"

#include <sched.h>
#include <sys/mount.h>

namespace schedule_tests {

// Without root and a loop device, it is an ordinary directory.
struct OtherDiskIfPossible {
    OtherDiskIfPossible() {
        const bool has_private_mounts =
            ::unshare(CLONE_NEWNS) == 0 && ::mount("", "/", "", MS_REC | MS_PRIVATE, "") == 0;
        const auto script = harness::source_path("tests/harness/mount_disk.sh");
        is_mounted = has_private_mounts && harness::run("sh", {script, path}).exit_code == 0;
    }
    OtherDiskIfPossible(const OtherDiskIfPossible&) = delete;
    OtherDiskIfPossible& operator=(const OtherDiskIfPossible&) = delete;
    ~OtherDiskIfPossible() {
        if (is_mounted) {
            ::umount2(path.c_str(), MNT_DETACH);
        }
    }

    harness::TempDir directory;
    std::filesystem::path path = directory.path();
    bool is_mounted = false;
};

struct OtherDisk : OtherDiskIfPossible {
    OtherDisk() {
        if (!is_mounted) {
            harness::skip("a second disk needs root and a loop device");
        }
    }
};

}  // namespace schedule_tests
