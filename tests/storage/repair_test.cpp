// Damage is repaired wherever the pack is, and whatever form it has.
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/repository/upon_newest.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

namespace repair_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace storage_test;

std::string back_up(const Repository& repository, const std::map<std::string, std::string>& files,
                    bool full = false) {
    const Lock lock(repository.file_system(), repository.directory(), "create");
    BackupWriter writer(repository, lock, sample_time(),
                        {.extent_size = full ? 7000 : default_extent_size});
    if (!full) {
        build_upon_newest(repository, writer, sample_summary().node);
    }
    for (const auto& [path, content] : files) {
        auto file = writer.add_file(path, "data");
        file.append(content);
        file.close();
    }
    writer.publish(sample_summary());
    return writer.id();
}

TEST_CASE("a flipped bit is repaired from a file that has grown since") {
    const bool in_store = GENERATE(false, true);
    const bool encrypted = GENERATE(false, true);
    const bool cut_down = GENERATE(false, true);
    CAPTURE(in_store, encrypted, cut_down);
    const harness::TempDir place;
    KeySource keys;
    if (encrypted) {
        make_key_file(keys.key_file = place / "key", Secret::random());
    }
    MemoryFileSystem disk;
    disk.refuse_holes();
    const auto contents = std::make_shared<Contents>();
    std::optional<ObjectFileSystem> store;
    const Path root = in_store ? "s3://bucket/place" : "/r";
    const auto open_anew = [&] {
        FileSystem& objects = store.emplace(std::make_unique<MemoryStore>(contents), root);
        return Repository::open_or_create(in_store ? objects : disk, root, {}, keys);
    };
    auto repository = open_anew();
    const std::string log = sample_bytes(300'000);
    const auto first =
        back_up(repository, {{"data/gone", sample_bytes(200'000, 2)}, {"data/log", log}});
    const auto second = back_up(repository, {{"data/log", log}});
    if (cut_down) {
        delete_backup(repository, Lock(repository.file_system(), root, "delete"), first);
    }
    const auto pack = first + ".0001";
    REQUIRE(repository.open_pack(pack).is_cut_down() == cut_down);
    std::string& bytes = in_store ? contents->objects.at("packs/" + pack + ".pack").bytes
                                  : disk.content(repository.pack_path(pack));
    bytes[bytes.size() - 150'000] ^= 1;

    repository = open_anew();
    REQUIRE_FALSE(verify_backup(repository, second).whole());
    const auto repair_from = [&](const std::string& content) {
        const auto fresh = back_up(repository, {{"data/log", content}}, true);
        return repair_pack(repository, Lock(repository.file_system(), root, "create"), pack,
                           supply_from_backup(repository, pack, second, fresh), [] {});
    };
    CHECK(repair_from(sample_bytes(300'000, 3)).repaired == 0);
    CHECK(repair_from(log + "and more").left == 0);
    repository = open_anew();
    for (const auto& id : repository.list()) {
        CHECK(verify_backup(repository, id).whole());
    }
}

}  // namespace repair_cases
