#include "sidecar/storage/disk_guard.hpp"

#include "sidecar/storage/object/object_cache.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace disk_guard_cases {

using namespace hot_backup;
using Catch::Contains;

constexpr std::uint64_t mb = 1'000'000;

TEST_CASE("the reserve is what the node can need") {
    const auto above_margin = [](std::uint64_t total, std::uint64_t limit, std::uint64_t log,
                                 std::uint64_t used) {
        return (disk_reserve(total * mb, limit * mb, log * mb, used * mb).bytes - disk_margin) / mb;
    };
    CHECK(above_margin(100'000, 2000, 0, 0) == 2000);
    CHECK(above_margin(100'000, 2000, 500, 0) == 3000);
    CHECK(above_margin(100'000, 2000, 500, 400) == 2600);
    CHECK(above_margin(100'000, 2000, 500, 900) == 2500);
    CHECK(above_margin(1000, 50, 500, 0) == 675);
    CHECK(above_margin(1000, 5000, 0, 0) == 0);
    CHECK(above_margin(500, 50, 500, 0) == 50);
    CHECK(disk_reserve(500 * mb, 50 * mb, 500 * mb, 0).is_too_small);
}

TEST_CASE("a node's limits are parsed, whatever the text") {
    const std::string text = "50\n7\n/data 1\n/stream\nwal 512 /a log";
    const auto limits = parse_node_limits(text).value();
    CHECK(limits.directories == std::vector<Path>{"/data 1", "/stream"});
    CHECK(limits.log.value().rollover_size == 512);
    CHECK(limits.log.value().directory == "/a log");
    std::mt19937 random(harness::seed());
    for (int round = 0; round < 1000; ++round) {
        auto mutated = text.substr(0, 1 + random() % text.size());
        mutated.at(random() % mutated.size()) = static_cast<char>(random());
        CHECK_NOTHROW(parse_node_limits(mutated));
    }
}

TEST_CASE("only a disk that a node uses has a reserve") {
    const harness::TempDir disk;
    const auto space = posix_file_system().space(disk.path());
    DiskGuard guard;
    const auto shortage = [&](std::uint64_t bytes) {
        return guard.shortage(posix_file_system(), disk.path(), bytes).value_or("none");
    };
    int inquiries = 0;
    guard.inquire_by([&](const std::string& node) {
        ++inquiries;
        return NodeLimits{space.total - 1, 0, {node == "here" ? disk.path() : "/proc"}};
    });
    guard.name_node("elsewhere");
    CHECK(shortage(1) == "none");
    CHECK_THAT(shortage(space.total), Contains("are needed") && !Contains("node"));
    guard.name_node("here");
    guard.name_node("elsewhere");
    CHECK_THAT(shortage(0), Contains("must remain free for the running node"));
    CHECK(inquiries == 2);
    CHECK_NOTHROW(guard.before_write(disk / "lock", 100));
    CHECK_THROWS_AS(guard.before_write(disk / "pack", 5 * mb), SystemError);
}

TEST_CASE("a cache stores nothing inside the reserve") {
    const harness::TempDir disk;
    ObjectCache cache(disk / "cache", "location", {.free_bytes = 0});
    disk_guard().protect({posix_file_system().space(disk.path()).total - 1, 0, {disk.path()}});
    cache.put_value("refused", "value");
    disk_guard().protect({});
    cache.put_value("stored", "value");
    CHECK_FALSE(cache.find_value("refused"));
    CHECK(cache.find_value("stored"));
}

}  // namespace disk_guard_cases
