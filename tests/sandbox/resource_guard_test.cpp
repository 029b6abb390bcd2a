#include "sidecar/sandbox/resource_guard.hpp"

#include "sidecar/base/oom_score.hpp"
#include "sidecar/sandbox/available_memory.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace resource_guard_cases {

using namespace hot_backup;
using Catch::Contains;

TEST_CASE("available memory is the least that the machine and each cgroup have left") {
    const harness::TempDir root;
    const auto write = [&](const std::string& path, const std::string& text) {
        std::filesystem::create_directories((root / path).parent_path());
        harness::write_file(root / path, text);
    };
    write("proc/meminfo", "MemTotal: 900 kB\nMemAvailable:   100 kB\n");
    CHECK(available_memory(root.path()) == 102400);
    SECTION("version 2, with the limit on a parent") {
        write("proc/self/cgroup", "0::/pod/container\n");
        write("sys/fs/cgroup/pod/container/memory.max", "max\n");
        write("sys/fs/cgroup/pod/container/memory.current", "100\n");
        write("sys/fs/cgroup/pod/memory.max", "5000\n");
        write("sys/fs/cgroup/pod/memory.current", "4000\n");
        write("sys/fs/cgroup/pod/memory.stat", "anon 3700\ninactive_file 200\nactive_file 100\n");
        CHECK(available_memory(root.path()) == 1300);
    }
    SECTION("version 1, in a container that sees its path on the host") {
        write("proc/self/cgroup", "5:cpu:/docker/abc\n4:memory:/docker/abc\n");
        write("sys/fs/cgroup/memory/memory.limit_in_bytes", "5000\n");
        write("sys/fs/cgroup/memory/memory.usage_in_bytes", "4500\n");
        write("sys/fs/cgroup/memory/memory.stat", "inactive_file 1\ntotal_inactive_file 200\n");
        CHECK(available_memory(root.path()) == 700);
    }
}

TEST_CASE("a sandbox that does not fit beside the running node is refused") {
    const harness::TempDir disk;
    disk_guard().protect({posix_file_system().space(disk.path()).total - 1, 0, {disk.path()}});
    CHECK_THROWS_WITH(ScratchDirectory(disk.path(), 1000), Contains("disk_free_limit"));
    CHECK_THROWS_WITH(ResourceGuard(disk.path(), 0, 1).check(), Contains("disk_free_limit"));
    disk_guard().protect({});
    CHECK_NOTHROW(ResourceGuard(disk.path(), 1000, 1).check());
    CHECK_THROWS_WITH(ResourceGuard(disk.path(), 0, 1'000'000), Contains("not enough memory"));
}

TEST_CASE("a process asks to be the OOM victim only where the broker would survive that") {
    const harness::TempDir root;
    std::filesystem::create_directories(root / "proc/self");
    std::filesystem::create_directories(root / "sys/fs/cgroup/pod/container");
    const auto dies_alone_in = [&](const std::string& group) {
        harness::write_file(root / "proc/self/cgroup", "0::" + group + '\n');
        return dies_alone(root.path());
    };
    CHECK(dies_alone_in("/pod/container"));
    CHECK_FALSE(dies_alone_in("/system.slice/rabbitmq-server.service"));
    ::setenv("HOT_BACKUP_OOM_POLICY", "continue", 1);
    CHECK(dies_alone_in("/system.slice/rabbitmq-server.service"));
    ::unsetenv("HOT_BACKUP_OOM_POLICY");
    harness::write_file(root / "sys/fs/cgroup/pod/memory.oom.group", "1\n");
    CHECK_FALSE(dies_alone_in("/pod/container"));
    harness::write_file(root / "sys/fs/cgroup/memory.oom.group", "1\n");
    CHECK_FALSE(dies_alone_in("/"));
}

}  // namespace resource_guard_cases
