// Situations in which our own commands could destroy a backup or spread damage.
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/repository/sampling.hpp"
#include "tests/safety/site.hpp"
#include "tests/safety/source_node.hpp"

#include <catch2/catch.hpp>

namespace rules_cases {

using namespace hot_backup;
using namespace safety_test;
using repository_test::error_of;
using repository_test::sample_bytes;
using repository_test::sample_time;
using Ids = std::vector<std::string>;

// A sample encrypts one kind of disk and one kind of object storage, and the next turn the others.
bool generate_encryption(Storage kind) {
    if (sampling::is_enabled()) {
        const bool is_in_first_half = kind == Storage::disk || kind == Storage::cached_objects;
        return sampling::includes(is_in_first_half ? 0 : 1, 2);
    }
    return GENERATE(false, true);
}

// A node with three large files, its repository and a second one, on each kind of storage in turn.
struct Scene {
    Scene()
        : Scene(GENERATE(Storage::disk, Storage::disk_without_holes, Storage::object_storage,
                         Storage::cached_objects)) {}
    explicit Scene(Storage kind) : storage(kind), encrypted(generate_encryption(kind)) {
        UNSCOPED_INFO("storage " << static_cast<int>(storage) << ", encrypted " << encrypted);
        for (const unsigned number : {1U, 2U, 3U}) {
            node.files["data/" + std::to_string(number)] = sample_bytes(160'000, number);
        }
    }

    std::string back_up(bool full = false) {
        const auto id = node.back_up(home.open(), time += std::chrono::minutes(1), full);
        contents[id] = node.files;
        return id;
    }
    Ids copy(const Ids& ids) { return copy_backups(home.open(), second.open(), ids); }
    bool restores(Site& site, const std::string& id) {
        return safety_test::restores(site.open(), id, contents.at(id));
    }
    static std::string pack_of(const std::string& id) { return "packs/" + id + ".0001.pack"; }
    // Within data/2.
    static void corrupt(Site& site, const std::string& id) { site.flip_bit(pack_of(id), 250'000); }
    static bool verifies(Site& site, const std::string& id, TrustedExtents trusted = {}) {
        const auto verdict = verify_and_record({site.open()}, id, trusted);
        REQUIRE_FALSE(verdict.not_recorded);
        return verdict.findings.empty();
    }

    const Storage storage;
    const bool encrypted;
    Site home{storage, encrypted};
    Site second{storage, encrypted};
    SourceNode node{"rabbit@a"};
    Timestamp time = sample_time();
    std::map<std::string, Files> contents;
};

TEST_CASE("copy does not write into the pack of another backup with the same ID") {
    Scene scene;
    const auto own = scene.back_up();
    REQUIRE(scene.copy({own}).empty());

    Site elsewhere(scene.storage, scene.encrypted);
    SourceNode other("rabbit@b");
    other.files["data/1"] = sample_bytes(GENERATE(100'000U, 700'000U), 9);
    REQUIRE(other.back_up(elsewhere.open(), scene.time) == own);
    const auto next = other.back_up(elsewhere.open(), scene.time + std::chrono::minutes(1));
    CHECK(copy_backups(elsewhere.open(), scene.second.open(), {own, next}) == Ids{own});
    CHECK(scene.second.open().list() == Ids{own, next});
    CHECK(Scene::verifies(scene.second, own));
    CHECK(Scene::verifies(scene.second, next));
}

TEST_CASE("copy does not overwrite the pack that has replaced a lost one of the same name") {
    Scene scene;
    const auto first = scene.back_up();
    scene.node.files["data/4"] = "a new file list";
    REQUIRE(scene.copy({scene.back_up()}).empty());
    scene.second.remove(Scene::pack_of(first));

    Site elsewhere(scene.storage, scene.encrypted);
    SourceNode other("rabbit@b");
    other.files["data/1"] = sample_bytes(100'000, 9);
    REQUIRE(other.back_up(elsewhere.open(), scene.time - std::chrono::minutes(1)) == first);
    other.files["data/2"] = "a new file list";
    const auto foreign = other.back_up(elsewhere.open(), scene.time + std::chrono::seconds(1));
    REQUIRE(copy_backups(elsewhere.open(), scene.second.open(), {foreign}).empty());

    const auto incremental = scene.back_up();
    CHECK(scene.copy({incremental}).empty());
    CHECK(scene.restores(scene.second, incremental));
    CHECK(restores(scene.second.open(), foreign, other.files));

    const auto full = scene.back_up(true);
    CHECK(scene.copy({full}).empty());
    CHECK(scene.restores(scene.second, full));
}

TEST_CASE("copy keeps the pack of an unreadable backup with the same ID") {
    Scene scene;
    Site elsewhere(scene.storage, scene.encrypted);
    SourceNode other("rabbit@b");
    scene.node.files = {{"data/1", sample_bytes(80'000, 1)}, {"data/2", sample_bytes(20'000, 2)}};
    other.files = scene.node.files;
    SECTION("the other pack is shorter") {
        other.files.erase("data/2");
    }
    SECTION("an extent of the other pack crosses its end") {
        other.files["data/2"] = sample_bytes(40'000, 9);
    }
    const auto own = scene.back_up();
    REQUIRE(scene.copy({own}).empty());
    REQUIRE(other.back_up(elsewhere.open(), scene.time) == own);
    // With a new file list, the next backup needs only file content from the first pack.
    other.files["data/3"] = "new";
    const auto next = other.back_up(elsewhere.open(), scene.time + std::chrono::minutes(1));

    const auto manifest = "manifests/" + own + ".manifest";
    scene.second.flip_bit(manifest, 100);
    CHECK(copy_backups(elsewhere.open(), scene.second.open(), {next}) == Ids{next});
    scene.second.flip_bit(manifest, 100);
    CHECK(scene.restores(scene.second, own));
}

TEST_CASE("copy replaces a corrupt manifest whose pack is truncated") {
    Scene scene;
    const auto id = scene.back_up();
    REQUIRE(scene.copy({id}).empty());
    scene.second.flip_bit("manifests/" + id + ".manifest", 100);
    scene.second.write(Scene::pack_of(id),
                       scene.second.read(Scene::pack_of(id)).substr(0, 250'000));
    CHECK(scene.copy({id}).empty());
    CHECK(scene.restores(scene.second, id));
}

TEST_CASE("the repair of a pack's header keeps the data of an unreadable backup") {
    Scene scene;
    const auto first = scene.back_up();
    scene.node.files = {*scene.node.files.find("data/1")};
    const auto second = scene.back_up();
    REQUIRE(scene.copy({first, second}).empty());

    const auto manifest = "manifests/" + first + ".manifest";
    scene.second.flip_bit(manifest, 100);
    scene.second.flip_bit(Scene::pack_of(first), 1);
    REQUIRE_FALSE(Scene::verifies(scene.second, second));
    scene.copy({});
    scene.second.flip_bit(manifest, 100);
    CHECK(scene.restores(scene.second, first));
    CHECK(scene.second.open().open_pack(first + ".0001").header_problem().empty());
}

TEST_CASE("the ID of a deleted backup is not given again") {
    Scene scene;
    const auto ahead = scene.node.back_up(scene.home.open(), scene.time + std::chrono::days(1));
    const auto deleted = scene.back_up();
    delete_one(scene.home.open(), deleted);
    const auto next = scene.back_up();
    CHECK(next > deleted);
    delete_one(scene.home.open(), next);
    delete_one(scene.home.open(), ahead);
    CHECK(scene.back_up() > next);
}

TEST_CASE("a deletion in a mirror keeps what a backup of another history needs") {
    Scene scene;
    const auto first = scene.back_up();
    const Files all = scene.node.files;
    // Incremental, the two backups after the first need equally many bytes of its pack.
    scene.node.files.erase("data/1");
    const auto middle = scene.back_up(GENERATE(true, false));
    scene.second.add_files_of(scene.home);
    delete_one(scene.home.open(), middle);
    scene.node.files = all;
    scene.node.files.erase("data/3");
    const auto last = scene.back_up();
    scene.second.add_files_of(scene.home);

    delete_one(scene.second.open(), first);
    CHECK(scene.restores(scene.second, middle));
    CHECK(scene.restores(scene.second, last));
}

TEST_CASE("a snapshot of hard links is not changed") {
    const harness::TempDir place;
    const auto repository = Repository::open_or_create(posix_file_system(), place / "r");
    SourceNode node("rabbit@a");
    node.files["data/stays"] = sample_bytes(100'000, 1);
    node.files["data/goes"] = sample_bytes(500'000, 2);
    const Files all = node.files;
    const auto first = node.back_up(repository, sample_time());
    node.files.erase("data/goes");
    const auto second = node.back_up(repository, sample_time());
    using std::filesystem::copy_options;
    std::filesystem::copy(place / "r", place / "snapshot",
                          copy_options::recursive | copy_options::create_hard_links);

    delete_one(repository, first);
    CHECK(restores(Repository::open(posix_file_system(), place / "snapshot"), first, all));
    CHECK(restores(repository, second, node.files));
    CHECK(std::filesystem::file_size(repository.pack_path(first + ".0001")) < 110'000);
}

TEST_CASE("a listing that omits manifests frees nothing") {
    Scene scene(GENERATE(Storage::object_storage, Storage::cached_objects));
    const auto first = scene.back_up();
    const auto second = scene.back_up();
    const auto before = scene.home.names();
    int lies = GENERATE(1, 1000);
    scene.home.store()->falsify = [&](const std::string& prefix, ObjectStore::Listing& listing) {
        const auto is_manifest = [](const StoredObject& object) {
            return object.key.ends_with(".manifest");
        };
        if ((prefix.empty() || prefix == "manifests/") &&
            std::ranges::any_of(listing.objects, is_manifest) && lies-- > 0) {
            std::erase_if(listing.objects, is_manifest);
        }
    };
    CHECK_THAT(error_of([&] { scene.back_up(); }).what(), Catch::Contains("from a listing"));
    scene.home.store()->falsify = {};
    CHECK(scene.home.names() == before);
    CHECK(scene.restores(scene.home, second));
}

TEST_CASE("a listing that omits everything does not make the repository look new") {
    Scene scene(GENERATE(Storage::object_storage, Storage::cached_objects));
    const auto id = scene.back_up();
    const auto& repository = scene.home.open();
    scene.home.store()->falsify = [](const std::string& prefix, ObjectStore::Listing& listing) {
        if (prefix.empty()) {
            listing = {};
        }
    };
    ObjectFileSystem objects(std::make_unique<storage_test::MemoryStore>(scene.home.store()),
                             repository.directory());
    CHECK_THAT(error_of([&] {
                   Repository::open_or_create(objects, repository.directory(), {},
                                              scene.home.keys());
               }).what(),
               Catch::Contains("from a listing"));
    scene.home.store()->falsify = {};
    CHECK(scene.restores(scene.home, id));
}

TEST_CASE("damage is remembered when the backup in which it was found is deleted") {
    Scene scene;
    const auto first = scene.back_up();
    const auto second = scene.back_up();
    Scene::corrupt(scene.home, first);
    REQUIRE_FALSE(Scene::verifies(scene.home, second));
    CHECK(backups_with_recorded_damage(scene.home.open()) == std::set{first, second});
    delete_one(scene.home.open(), second);

    CHECK(scene.restores(scene.home, scene.back_up()));
    // The node still had the bytes.
    CHECK(scene.restores(scene.home, first));
    CHECK_FALSE(has_damage_record(scene.home.open(), first + ".0001"));
}

TEST_CASE("a damage record names only the backups that need the extent, and goes with its pack") {
    Scene scene;
    const auto first = scene.back_up();
    scene.node.files.erase("data/2");
    const auto second = scene.back_up();
    scene.home.flip_bit(Scene::pack_of(first), 230'000);
    REQUIRE_FALSE(Scene::verifies(scene.home, first));
    CHECK(Scene::verifies(scene.home, second));
    CHECK(backups_with_recorded_damage(scene.home.open()) == std::set{first});

    const auto third = scene.back_up();
    for (const PackUse& use : scene.home.open().read_manifest(third).uses()) {
        CHECK(use.pack != first + ".0001");
    }
    CHECK(has_damage_record(scene.home.open(), first + ".0001"));
    delete_one(scene.home.open(), first);
    delete_one(scene.home.open(), second);
    CHECK_FALSE(has_damage_record(scene.home.open(), first + ".0001"));
}

TEST_CASE("a backup that shares recorded damage displaces no intact one") {
    Scene scene;
    const auto good = scene.back_up();
    const auto first = scene.back_up(true);
    const auto second = scene.back_up();
    REQUIRE(Scene::verifies(scene.home, second));
    Scene::corrupt(scene.home, first);
    REQUIRE_FALSE(Scene::verifies(scene.home, first));
    {
        const auto& repository = scene.home.open();
        prune(repository, Lock(repository.file_system(), repository.directory(), "prune"),
              plan_prune(repository, {.rules = {.last = 1}}));
    }
    CHECK(scene.restores(scene.home, good));
}

TEST_CASE("a pack that is put back loses its damage record at the next verification") {
    Scene scene;
    const auto id = scene.back_up();
    const auto bytes = scene.home.read(Scene::pack_of(id));
    scene.home.remove(Scene::pack_of(id));
    REQUIRE_FALSE(Scene::verifies(scene.home, id));
    CHECK(has_damage_record(scene.home.open(), id + ".0001"));
    scene.home.write(Scene::pack_of(id), bytes);
    CHECK(Scene::verifies(scene.home, id));
    CHECK_FALSE(has_damage_record(scene.home.open(), id + ".0001"));
}

TEST_CASE("a partial verification hides no damage that is known") {
    Scene scene;
    const auto first = scene.back_up();
    const auto second = scene.back_up();
    const auto third = scene.back_up();
    const TrustedExtents only_new{.since = now() - std::chrono::hours(1)};
    REQUIRE(Scene::verifies(scene.home, first));
    REQUIRE(Scene::verifies(scene.home, second, only_new));
    CHECK(read_annotations(scene.home.open(), second).verified->partial);
    Scene::corrupt(scene.home, first);
    REQUIRE_FALSE(Scene::verifies(scene.home, GENERATE(true, false) ? first : third));
    CHECK_FALSE(Scene::verifies(scene.home, third, only_new));
}

TEST_CASE("a backup is not published on a pack that was found damaged while it was made") {
    Scene scene;
    const auto first = scene.back_up();
    const auto& repository = scene.home.open();
    const Lock lock(repository.file_system(), repository.directory(), "create");
    BackupWriter writer(repository, lock, scene.time);
    writer.add_entry(repository.find_file(first, "data/2"));
    write_damage_record(repository, first + ".0001", {});
    CHECK_THAT(error_of([&] { writer.publish(repository_test::sample_summary()); }).what(),
               Catch::Contains("which is corrupt"));
    CHECK(repository.list() == Ids{first});
}

TEST_CASE("damage that an older version recorded for a backup is not built on") {
    Scene scene;
    const auto first = scene.back_up();
    scene.back_up();
    Scene::corrupt(scene.home, first);
    const auto& repository = scene.home.open();
    record_check(repository, first, CheckKind::verified, {now(), 1, 1, 1, "0.1.0", ""});
    write_annotation(repository, AnnotationsLock(repository), first, damaged_annotation,
                     {OrderedJson{{"when", to_text(now())}}});
    CHECK(scene.restores(scene.home, scene.back_up()));
}

TEST_CASE("neither create nor copy builds on a pack that is missing or short") {
    Scene scene;
    const auto first = scene.back_up();
    REQUIRE(scene.copy({first}).empty());
    const bool in_copies = GENERATE(false, true);
    Site& site = in_copies ? scene.second : scene.home;
    const auto pack = "packs/" + first + GENERATE(".0001.pack", ".0002.pack");
    if (GENERATE(true, false)) {
        site.remove(pack);
    } else {
        const auto bytes = site.read(pack);
        site.write(pack, bytes.substr(0, bytes.size() / 2));
    }
    const auto next = scene.back_up();
    if (in_copies && GENERATE(false, true)) {
        // Copying the same backup again is enough.
        CHECK(scene.copy({first}).empty());
        CHECK(scene.restores(site, first));
    }
    CHECK(scene.copy({next}).empty());
    CHECK(Scene::verifies(site, next));
    CHECK(Scene::verifies(site, first));
}

TEST_CASE("neither create nor copy builds on a pack in cold storage") {
    Scene scene(GENERATE(Storage::object_storage, Storage::cached_objects));
    const auto first = scene.back_up();
    // A day later the list of files is in another pack.
    scene.time += std::chrono::days(1);
    const auto middle = scene.back_up();
    REQUIRE(scene.copy({first, middle}).empty());
    const auto archive = [&](Site& site) {
        site.store()->objects.at(Scene::pack_of(first)).archived = true;
        site.store()->objects.at("packs/" + first + ".0002.pack").archived = true;
    };

    archive(scene.second);
    const auto next = scene.back_up();
    // Nobody can read what the first backup needs of it, so it is not replaced.
    CHECK(scene.copy({next}) == Ids{next});
    delete_one(scene.second.open(), first);
    CHECK(scene.copy({next}).empty());
    CHECK(scene.restores(scene.second, middle));
    CHECK(scene.restores(scene.second, next));

    archive(scene.home);
    CHECK(scene.restores(scene.home, scene.back_up()));
}

TEST_CASE("copy repairs its target from the source") {
    Scene scene;
    const auto first = scene.back_up();
    REQUIRE(scene.copy({first}).empty());
    if (GENERATE(true, false)) {
        Scene::corrupt(scene.second, first);
    } else {
        scene.second.flip_bit("manifests/" + first + ".manifest", 300);
    }
    REQUIRE_FALSE(Scene::verifies(scene.second, first));
    const auto next = scene.back_up();
    CHECK(scene.copy(GENERATE(true, false) ? Ids{first} : Ids{first, next}).empty());
    for (const auto& id : scene.second.open().list()) {
        CHECK(Scene::verifies(scene.second, id));
    }
}

TEST_CASE("copy keeps the extents that an interrupted copy has left in a pack") {
    Scene scene;
    const auto first = scene.back_up();
    scene.node.files.erase("data/2");
    const auto second = scene.back_up();
    REQUIRE(scene.copy({second}).empty());
    // As if the copy had ended before its manifest.
    scene.second.remove("manifests/" + second + ".manifest");
    CHECK(scene.copy({first}).empty());
    CHECK(scene.restores(scene.second, first));
}

TEST_CASE("copy publishes nothing on damage that the source cannot repair either") {
    Scene scene;
    const auto first = scene.back_up();
    const auto next = scene.back_up();
    REQUIRE(scene.copy({first}).empty());
    Scene::corrupt(scene.home, first);
    Scene::corrupt(scene.second, first);
    REQUIRE_FALSE(Scene::verifies(scene.second, first));
    CHECK(scene.copy({next}) == Ids{next});
    CHECK(scene.second.open().list() == Ids{first});
}

TEST_CASE("retention keeps the backup that the oldest events within the time need") {
    using namespace std::chrono_literals;
    Scene scene(Storage::disk);
    const bool has_undo_log = GENERATE(false, true);
    if (has_undo_log) {
        scene.node.files[std::string(undo_table_path)] = "table";
    }
    const Ids ids{scene.back_up(), scene.back_up(), scene.back_up(), scene.back_up()};
    const auto& repository = scene.home.open();
    const Lock lock(repository.file_system(), repository.directory(), "prune");
    const auto plan =
        plan_prune(repository, {.rules = {.within = 24h + 90s}, .time = scene.time + 24h});
    CHECK(prune(repository, lock, plan).removed ==
          (has_undo_log ? Ids{ids[0]} : Ids{ids[0], ids[1]}));
}

}  // namespace rules_cases
