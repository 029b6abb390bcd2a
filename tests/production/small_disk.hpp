// A small disk that only this process and its later children see. It needs root.
#pragma once

#include "tests/harness/temp_dir.hpp"

#include <sched.h>
#include <sys/mount.h>

#include <catch2/catch.hpp>

namespace production {

class Mount {
public:
    Mount(const char* type, const std::string& options) {
        static const bool is_private =
            ::unshare(CLONE_NEWNS) == 0 && ::mount("", "/", "", MS_REC | MS_PRIVATE, "") == 0;
        REQUIRE(is_private);
        REQUIRE(::mount("test", path().c_str(), type, 0, options.c_str()) == 0);
    }
    Mount(const Mount&) = delete;
    Mount& operator=(const Mount&) = delete;
    ~Mount() { ::umount2(path().c_str(), MNT_DETACH); }

    const std::filesystem::path& path() const { return directory_.path(); }

private:
    harness::TempDir directory_;
};

class SmallDisk : public Mount {
public:
    SmallDisk() : Mount("tmpfs", "size=2g") {}

    // Resizes the disk.
    void leave_free(std::uint64_t bytes) const {
        const auto space = std::filesystem::space(path());
        const auto size = "size=" + std::to_string(space.capacity - space.available + bytes);
        REQUIRE(::mount("test", path().c_str(), "", MS_REMOUNT, size.c_str()) == 0);
    }
};

}  // namespace production
