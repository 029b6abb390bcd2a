// Object lock: whatever a locked backup needs is locked at least as long.
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/changing_node.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/old_description.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

namespace object_lock_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace storage_test;
using std::chrono::days;

const Path root = "s3://bucket/place";

// With nothing but what is retained as long as the backup.
Files read_after_attack(const Contents& contents, const std::string& id, Timestamp until) {
    const auto left = std::make_shared<Contents>();
    left->objects = contents.objects;
    std::erase_if(left->objects,
                  [&](const auto& entry) { return entry.second.retained_until < until; });
    ObjectFileSystem files(std::make_unique<MemoryStore>(left), root);
    const auto repository = Repository::open(files, root);
    REQUIRE(verify_backup(repository, id).whole());
    return read_backup(repository, id);
}

TEST_CASE("what is locked with a backup is all that it needs") {
    const bool by_copy = GENERATE(false, true);
    std::mt19937 random(7);
    ChangingNode node("rabbit@a", random);
    MemoryFileSystem disk;
    const auto source = Repository::open_or_create(disk, "/r");
    const auto contents = std::make_shared<Contents>();
    std::map<std::string, Files> locked;
    std::vector<std::string> unlocked;
    Timestamp time = sample_time();
    // A longer lock is to packs what a later day is.
    for (const int lock : {0, 0, 0, 2, 2, 5, 5, 3, 9}) {
        CAPTURE(by_copy, lock);
        ObjectFileSystem files(std::make_unique<MemoryStore>(contents), root, {}, days(lock));
        const auto repository = Repository::open_or_create(files, root);
        node.change();
        const auto begin = now();
        const auto id =
            node.back_up(by_copy ? source : repository, time += std::chrono::minutes(1), false);
        const Lock writing(files, root, "copy");
        if (by_copy) {
            BackupCopy(source, repository, writing, {}).add(id);
        }
        if (lock == 0) {
            CHECK_FALSE(locked_until(repository, id));
            unlocked.push_back(id);
            continue;
        }
        CHECK(locked_until(repository, id).value() >= begin + days(lock));
        CHECK(locked_until(repository, id).value() <= now() + days(lock + 1));
        locked.emplace(id, node.files());
        // These replace objects: packs are cut down, and the description is written anew.
        for (const auto& old : std::exchange(unlocked, {})) {
            delete_backup(repository, writing, old);
        }
        write_old_description(repository);
        REQUIRE(Repository::open(files, root).upgrade(writing));
        for (const auto& [each, expected] : locked) {
            REQUIRE((read_after_attack(*contents, each, locked_until(repository, each).value()) ==
                     expected));
        }
    }
}

TEST_CASE("no manifest is in the store without its lock, at any moment") {
    MemoryFileSystem disk;
    const auto source = Repository::open_or_create(disk, "/r");
    write_cluster(source);
    const auto contents = std::make_shared<Contents>();
    std::map<std::string, StoreTime> first_seen;
    const auto look = [&] {
        const std::lock_guard lock(contents->mutex);
        for (const auto& [key, object] : contents->objects) {
            if (key.ends_with(".manifest") || key.ends_with(".cluster")) {
                first_seen.emplace(key, object.retained_until);
            }
        }
    };
    ObjectFileSystem files(std::make_unique<MemoryStore>(contents, look, 100'000), root, {},
                           days(2));
    const auto target = Repository::open_or_create(files, root);
    BackupCopy(source, target, Lock(files, root, "copy")).add(sample_cluster_id);
    write_sample(target);
    CHECK(first_seen.size() == 5);
    for (const auto& [key, until] : first_seen) {
        CAPTURE(key);
        CHECK(until > now());
    }
}

}  // namespace object_lock_cases
