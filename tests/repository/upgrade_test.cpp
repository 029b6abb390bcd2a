// Whatever adds a backup upgrades an older repository, and nothing else does.
#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/faulty_file_system.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/old_description.hpp"
#include "tests/repository/sample.hpp"

#include <catch2/catch.hpp>

namespace upgrade_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace std::chrono_literals;

namespace {

// /old has a copy of the first of the two backups in /source.
struct OldRepository {
    OldRepository() {
        const auto target = Repository::open_or_create(disk, "/old");
        const Lock lock(disk, "/old", "copy");
        BackupCopy(source, target, lock).add(first);
        target.record_master_id(lock, master_id);
        id = target.id();
        write_old_description(target);
    }

    Repository open() { return Repository::open(disk, "/old"); }

    const std::string master_id = "1:0123";
    MemoryFileSystem disk;
    Repository source = Repository::open_or_create(disk, "/source");
    std::string first = write_sample(source, sample_time() - 2h);
    std::string second = write_sample(source, sample_time() - 1h);
    std::string id;
};

}  // namespace

TEST_CASE_METHOD(OldRepository, "whatever adds a backup upgrades the repository") {
    const auto old = open();
    REQUIRE(old.version() < repository_version);
    SECTION("a backup") {
        write_sample(old);
    }
    SECTION("a cluster backup") {
        write_cluster(old);
    }
    SECTION("a copy") {
        BackupCopy(source, old, Lock(disk, "/old", "copy")).add(second);
    }
    SECTION("an append") {
        AppendRequest request;
        request.parent = first;
        request.ids = {second};
        request.lock_target = [&] { return std::make_unique<Lock>(disk, "/old", "copy"); };
        REQUIRE(append_copy(source, old, request));
    }
    const auto upgraded = open();
    CHECK(upgraded.version() == repository_version);
    CHECK(upgraded.id() == id);
    CHECK(upgraded.recorded_master_id() == master_id);
    CHECK(upgraded.list().size() == 2);
    CHECK(read_backup(upgraded, first) == sample_files());
    CHECK_FALSE(old.upgrade(Lock(disk, "/old", "create")));
}

TEST_CASE_METHOD(OldRepository, "reading, copying from and deleting upgrade no repository") {
    const auto description = disk.content("/old/repository.json");
    const auto old = open();
    CHECK(verify_backup(old, first).whole());
    const auto target = Repository::open_or_create(disk, "/new");
    BackupCopy(old, target, Lock(disk, "/new", "copy")).add(first);
    CHECK(target.version() == repository_version);
    delete_backup(old, Lock(disk, "/old", "delete"), first);
    CHECK(disk.content("/old/repository.json") == description);
}

TEST_CASE_METHOD(OldRepository, "an upgrade that is cut off leaves one format or the other") {
    std::mt19937 random(1);
    bool struck = true;
    for (std::uint64_t at = 1; struck; ++at) {
        CAPTURE(at);
        MemoryFileSystem machine(disk);
        FaultyFileSystem faulty(machine, {.at = at, .error = EIO, .lasting = true});
        try {
            write_sample(Repository::open(faulty, "/old"));
        } catch (const Error&) {
            REQUIRE(faulty.struck());
        }
        struck = faulty.struck();
        machine.cut_power(random);
        const auto found = Repository::open(machine, "/old");
        REQUIRE(read_backup(found, first) == sample_files());
        REQUIRE((found.version() == repository_version || found.list() == std::vector{first}));
        write_sample(found, sample_time() + 1h);
        REQUIRE(found.version() == repository_version);
    }
}

}  // namespace upgrade_cases
