// The object cache returns the right bytes or nothing, and stays within its bounds.
#include "sidecar/storage/object/object_cache.hpp"

#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"

#include <unistd.h>
#include <catch2/catch.hpp>

#include <fstream>

namespace object_cache_cases {

using namespace hot_backup;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

struct Fixture {
    std::vector<fs::path> entries() const { return {fs::directory_iterator(directory), {}}; }

    const harness::TempDir place;
    const fs::path directory = place / "cache/objects";
    const StoredObject object{"manifests/a", 5, "tag", StoreTime(1000s)};
    ObjectCache cache{directory, "s3://bucket/r", {.total_bytes = 1 << 20, .free_bytes = 0}};
};

TEST_CASE_METHOD(Fixture, "a cached copy is used only for the object that it was made of") {
    cache.put(object, "bytes");
    CHECK(ObjectCache(directory, "s3://bucket/r").find(object) == "bytes");
    CHECK_FALSE(ObjectCache(directory, "s3://bucket/other").find(object));
    CHECK_FALSE(cache.find({"manifests/b", 5, "tag", StoreTime(1000s)}));
    CHECK_FALSE(cache.find({"manifests/a", 4, "tag", StoreTime(1000s)}));
    CHECK_FALSE(cache.find({"manifests/a", 5, "other", StoreTime(1000s)}));
    CHECK_FALSE(cache.find({"manifests/a", 5, "tag", StoreTime(1001s)}));
    CHECK_FALSE(cache.find({"manifests/a", 5, "tag", StoreTime(1000s), {}, true}));
    CHECK(fs::status(directory).permissions() == fs::perms::owner_all);
}

TEST_CASE("the size of the cache can be configured") {
    ::setenv("RABBITMQ_HOT_BACKUP_CACHE_SIZE", "1GiB", 1);
    CHECK(configured_cache_limits().total_bytes == 1 << 30);
    ::setenv("RABBITMQ_HOT_BACKUP_CACHE_SIZE", "large", 1);
    CHECK_THROWS_WITH(configured_cache_limits(), Catch::Contains("invalid"));
    ::unsetenv("RABBITMQ_HOT_BACKUP_CACHE_SIZE");
    CHECK(configured_cache_limits().total_bytes == 128 << 20);
}

TEST_CASE_METHOD(Fixture, "an entry that is damaged, old or writable by others is a miss") {
    cache.put(object, "bytes");
    const fs::path entry = entries().at(0);
    SECTION("changed") {
        std::fstream(entry, std::ios::in | std::ios::out).seekp(GENERATE(0, 34)).put('!');
    }
    SECTION("truncated") {
        fs::resize_file(entry, GENERATE(0U, 35U));
    }
    SECTION("old") {
        fs::last_write_time(entry, fs::last_write_time(entry) - std::chrono::days(31));
    }
    SECTION("writable") {
        fs::permissions(entry, fs::perms::group_write, fs::perm_options::add);
    }
    SECTION("a symbolic link") {
        fs::rename(entry, place / "moved");
        fs::create_symlink(place / "moved", entry);
    }
    CHECK_FALSE(cache.find(object));
    cache.put(object, "bytes");
    CHECK(cache.find(object) == "bytes");
}

TEST_CASE_METHOD(Fixture,
                 "the cache is bounded, evicts only its own files, and leaves space free") {
    std::ofstream(directory / "notes") << "not an entry";
    const std::string bytes(20'000, 'x');
    for (int number = 0; number < 200; ++number) {
        cache.put({std::to_string(number), bytes.size(), "tag"}, bytes);
    }
    CHECK(cache.find({"199", bytes.size(), "tag"}) == bytes);
    CHECK(entries().size() <= (1 << 20) / bytes.size());
    CHECK(fs::exists(directory / "notes"));

    ObjectCache on_full_disk(directory, "s3://bucket/r", {.free_bytes = UINT64_MAX / 2});
    on_full_disk.put(object, "bytes");
    CHECK_FALSE(cache.find(object));
}

TEST_CASE_METHOD(Fixture, "a cache without a usable directory holds nothing") {
    std::ofstream(place / "file") << "no directory";
    ObjectCache unusable(place / "file/cache", "s3://bucket/r", {.free_bytes = 0});
    unusable.put(object, "bytes");
    CHECK_FALSE(unusable.find(object));
}

TEST_CASE_METHOD(Fixture, "root neither uses nor creates a cache in another user's directory") {
    if (::geteuid() != 0) {
        harness::skip("only root may give files to another user");
    }
    cache.put(object, "bytes");
    REQUIRE(::chown(entries().at(0).c_str(), 1, 1) == 0);
    CHECK_FALSE(cache.find(object));

    REQUIRE(::chown(directory.c_str(), 1, 1) == 0);
    CHECK_FALSE(ObjectCache(directory, "s3://bucket/r").accepts(object));
    CHECK_FALSE(ObjectCache(directory / ".cache/objects", "s3://bucket/r").accepts(object));
    CHECK(entries().size() == 1);
}

}  // namespace object_cache_cases
