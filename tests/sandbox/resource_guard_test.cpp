#include "sidecar/sandbox/resource_guard.hpp"

#include "sidecar/sandbox/available_memory.hpp"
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
    const auto half = posix_file_system().space(disk.path()).available / 2;
    const auto node =
        parse_node_limits(std::to_string(half) + "\n0\n" + disk.path().string()).value();
    CHECK_NOTHROW(ResourceGuard(disk.path(), 1000, 1, {node}).check());
    CHECK_THROWS_WITH(ResourceGuard(disk.path(), half + half / 2, 1, {node}),
                      Contains("disk_free_limit"));
    CHECK_THROWS_WITH(ResourceGuard(disk.path(), 0, 1'000'000, {}), Contains("not enough memory"));
    // A node on another disk.
    CHECK_NOTHROW(ResourceGuard(disk.path(), 0, 1, {{2 * half + 1000, 0, {"/proc"}}}).check());
}

}  // namespace resource_guard_cases
