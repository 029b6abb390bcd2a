// Pins on every kind of storage. Its clock is in 1970, so no case passes by the local clock.
#include "sidecar/repository/annotation_file.hpp"
#include "sidecar/repository/copy/source_pack.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/safety/site.hpp"
#include "tests/safety/source_node.hpp"

#include <catch2/catch.hpp>

namespace pins_cases {

using namespace hot_backup;
using namespace safety_test;
using namespace std::chrono_literals;
using Ids = std::vector<std::string>;

Ids keep_last(const Repository& repository, unsigned count) {
    const Lock lock(repository.file_system(), repository.directory(), "prune");
    return prune(repository, lock, plan_prune(repository, {.rules = {.last = count}})).removed;
}

struct FiveBackups {
    FiveBackups(Storage storage, bool encrypted) : site(storage, encrypted) {
        node.files["data/a"] = repository_test::sample_bytes(1000);
        for (int minute = 0; minute < 5; ++minute) {
            ids.push_back(
                node.back_up(site.open(), repository_test::sample_time() + minute * 1min));
        }
    }
    void abandon_restore(const Ids& pinned, std::string_view task = "task") {
        BackupPin(site.open(), pinned, restore_pin_command).persist(task);
    }
    Ids pin_files() {
        auto names = site.names();
        std::erase_if(names, [](const auto& name) { return !name.starts_with("marks/pin_"); });
        return names;
    }

    Site site;
    SourceNode node{"rabbit@a"};
    Ids ids;
};

TEST_CASE("retention keeps a pinned backup") {
    const auto storage = GENERATE(Storage::disk, Storage::object_storage, Storage::cached_objects);
    FiveBackups backups(storage, GENERATE(false, true));
    auto& [site, node, ids] = backups;
    SECTION("in addition to those of the rules, until the reader ends") {
        const auto& repository = site.open();
        {
            const BackupPin pin(repository, {ids[2], ids[0]}, "copy");
            REQUIRE_FALSE(pin.failure());
            CHECK(keep_last(repository, 2) == Ids{ids[1]});
            CHECK(restores(repository, ids[0], node.files));
        }
        CHECK(keep_last(repository, 2) == Ids{ids[0], ids[2]});
    }
    SECTION("until an abandoned restore expires") {
        backups.abandon_restore({ids[0]});
        site.pass(persistent_pin_lifetime - 1min);
        CHECK(keep_last(site.open(), 4).empty());
        CHECK(live_pins(site.open(), site.time()).size() == 1);
        CHECK(live_pins(site.open(), site.time() + 2min).empty());
        site.pass(2min);
        CHECK(keep_last(site.open(), 4) == Ids{ids[0]});
        CHECK(backups.pin_files().empty());
    }
    SECTION("until the same restore completes") {
        backups.abandon_restore({ids[0]}, "another task");
        backups.abandon_restore({ids[1], ids[2]});
        const auto& repository = site.open();
        BackupPin pin(repository, {ids[2]}, restore_pin_command);
        pin.persist("task");
        pin.complete();
        CHECK(keep_last(repository, 2) == Ids{ids[1], ids[2]});
    }
    SECTION("for one lifetime after the storage's clock was set back") {
        site.pass(std::chrono::days(1000));
        backups.abandon_restore({ids[0]});
        site.pass(-std::chrono::days(1000));
        CHECK(keep_last(site.open(), 4).empty());
        site.pass(persistent_pin_lifetime + 1min);
        CHECK(keep_last(site.open(), 4) == Ids{ids[0]});
    }
    SECTION("and the range of a pin that is unreadable") {
        backups.abandon_restore({ids[1], ids[3]});
        site.flip_bit(backups.pin_files().at(0), 100);
        CHECK(keep_last(site.open(), 1) == Ids{ids[0]});
    }
    SECTION("that another process pinned after the plan was made") {
        backups.abandon_restore({ids[0]});
        const auto name = backups.pin_files().at(0);
        const auto content = site.read(name);
        site.remove(name);
        const auto& repository = site.open();
        const Lock lock(repository.file_system(), repository.directory(), "prune");
        const auto plan = plan_prune(repository, {.rules = {.last = 4}});
        REQUIRE_FALSE(plan.front().kept());
        site.write(name, content);
        CHECK(prune(repository, lock, plan).removed.empty());
    }
}

TEST_CASE("a reader waits for a deletion that has not seen its pin") {
    FiveBackups backups(Storage::object_storage, false);
    const auto& repository = backups.site.open();
    const auto& id = backups.ids.front();
    std::optional<AnnotationsLock> deletion(std::in_place, repository);
    // The deletion ends only when the reader asks for its lock.
    const FaultyStore::Falsify finish_deletion = [&](const std::string& prefix, auto&) {
        if (prefix == "repository.json.claims/" && deletion) {
            repository.file_system().remove(repository.manifest_path(id));
            deletion.reset();
        }
    };
    ObjectFileSystem process(std::make_unique<FaultyStore>(
                                 std::make_unique<storage_test::MemoryStore>(backups.site.store()),
                                 nullptr, finish_deletion),
                             repository.directory());
    const auto reader = Repository::open(process, repository.directory(), backups.site.keys());
    REQUIRE(reader.list().front() == id);
    const BackupPin pin(reader, {id}, "copy");
    CHECK_FALSE(pin.failure());
    CHECK_FALSE(reader.has_backup(id));
}

TEST_CASE("a copy continues in a source pack that was repacked") {
    Site site(Storage::object_storage, GENERATE(false, true));
    SourceNode node("rabbit@a");
    node.pack_size = 100 << 20;
    node.files["data/a"] = repository_test::sample_bytes(3'000'000, 1);
    node.files["data/b"] = repository_test::sample_bytes(500'000, 2);
    const auto first = node.back_up(site.open(), repository_test::sample_time());
    node.files.erase("data/a");
    const auto second = node.back_up(site.open(), repository_test::sample_time() + 1min);

    const auto directory = site.open().directory();
    ObjectFileSystem process(std::make_unique<storage_test::MemoryStore>(site.store()), directory);
    const auto reader = Repository::open(process, directory, site.keys());
    const Extent extent = site.open().find_file(second, "data/b").extents.front();
    SourcePack pack(reader, extent.pack.text());
    delete_one(site.open(), first);
    REQUIRE(site.read("packs/" + extent.pack.text() + ".pack").size() < extent.offset);
    const Piece piece = piece_of(extent);
    CHECK(pack.read({&piece, 1}).size() == piece.size);
}

}  // namespace pins_cases
