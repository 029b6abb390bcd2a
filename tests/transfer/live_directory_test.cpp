#include "sidecar/contents/node/live_directory.hpp"

#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace live_directory_cases {

using namespace hot_backup;

namespace {

void put(const std::filesystem::path& path, const std::string& bytes,
         std::ios::openmode mode = std::ios::trunc) {
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path, std::ios::binary | mode) << bytes;
}

}  // namespace

TEST_CASE("a live file stays as it was listed when the node appends to it or deletes it") {
    const harness::TempDir node;
    put(node / "ra/a/1.wal", "log");
    put(node / "ra/a/mine/1.segment", "segment");
    put(node / "ra/a/other/1.segment", "hidden");
    LiveDirectory data({{"data", (node / "data").string()}, {"quorum", (node / "ra").string()}},
                       [](std::string_view directory) { return directory == "quorum/a/other"; });
    const auto files = data.list("quorum/a");
    REQUIRE(files.size() == 2);

    put(node / "ra/a/1.wal", " and more", std::ios::app);
    put(node / "ra/a/mine/2.segment", "later");
    std::filesystem::remove(node / "ra/a/mine/1.segment");
    CHECK(data.read(files[0], 0, 100) == "log");
    CHECK(data.read(files[1], 3, 100) == "ment");
    CHECK(data.list("quorum/a/mine").size() == 1);
    CHECK_FALSE(data.find("quorum/a/mine/2.segment"));
    CHECK(data.list("stream/absent").empty());
}

TEST_CASE("a live file of the message store is not read across a compaction") {
    const harness::TempDir node;
    const auto store = node / "msg_stores/store";
    constexpr std::size_t size = 1'000'000;
    put(store / "0.rdq", std::string(size, 'a'));
    put(store / "1.rdq", "being combined");
    put(store / "1.rdt", "");
    put(store / "2.rdq", "newest");
    LiveDirectory data({{"data", node.path().string()}});
    const auto files = numbered_files(data, "msg_stores/store", ".rdq");
    REQUIRE(files.size() == 3);
    CHECK(data.read(files[0].file, 0, 1) == "a");

    put(store / "0.rdq", std::string(size - 1, 'b'));
    put(store / "2.rdq", "other");
    CHECK_THROWS_WITH(data.read(files[0].file, size / 2, 1), Catch::Contains("was compacted"));
    CHECK_THROWS_WITH(data.read(files[1].file, 0, 1), Catch::Contains("was compacted"));
    CHECK(data.read(files[2].file, 0, 100) == "newest");
}

}  // namespace live_directory_cases
