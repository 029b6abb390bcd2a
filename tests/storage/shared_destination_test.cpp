// Brokers that copy to one destination, and make backups in the same millisecond.
#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/changing_node.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

namespace shared_destination_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace storage_test;

namespace {

class Destination {
public:
    Destination(bool in_store, bool encrypted) : root_(in_store ? "s3://bucket/place" : "/copies") {
        if (encrypted) {
            make_key_file(keys_.key_file = files_ / "key", Secret::random());
        }
    }

    // As a new process would. Earlier results are invalid.
    Repository open() {
        FileSystem& objects = store_.emplace(std::make_unique<MemoryStore>(contents_), root_);
        return Repository::open_or_create(is_in_store(root_) ? objects : disk_, root_, {}, keys_);
    }

    // Returns false if the ID is taken.
    bool copy(const Repository& source, const std::string& id) try {
        const auto target = open();
        const Lock lock(target.file_system(), root_, "copy");
        BackupCopy copy(source, target, lock);
        copy.repair();
        has_copy(source, target, id) ? copy.repair_missing(id) : void(copy.add(id));
        copy.finish();
        return true;
    } catch (const IdTaken&) {
        return false;
    }

    bool append(const Repository& source, const std::string& parent, const std::string& id) {
        const auto target = open();
        const auto lock = [&] {
            return std::make_unique<Lock>(target.file_system(), root_, "copy");
        };
        return append_copy(source, target, {parent, {id}, lock});
    }

    void remove(const std::string& id) {
        const auto target = open();
        delete_backup(target, Lock(target.file_system(), root_, "delete"), id);
    }

    void require_exactly(const std::map<std::string, Files>& backups) {
        const auto target = open();
        REQUIRE(target.list().size() == backups.size());
        for (const auto& [id, files] : backups) {
            CAPTURE(id);
            REQUIRE(verify_backup(target, id).whole());
            REQUIRE((read_backup(target, id) == files));
        }
    }

private:
    harness::TempDir files_;
    Path root_;
    KeySource keys_;
    MemoryFileSystem disk_;
    std::shared_ptr<Contents> contents_ = std::make_shared<Contents>();
    std::optional<ObjectFileSystem> store_;
};

struct Source {
    Source(const std::string& name, std::mt19937& random) : node(name, random) {}

    std::string back_up(int milliseconds) {
        const auto time = sample_time() + std::chrono::milliseconds(milliseconds);
        return node.back_up(repository, time, false);
    }

    MemoryFileSystem disk;
    Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node;
    std::string last_copied;
};

bool is_relocated(Destination& destination, const std::string& id) {
    return destination.open().read_manifest(id).summary().relocated.has_value();
}

}  // namespace

TEST_CASE("a backup is copied although another broker has used the names of its packs") {
    const bool in_store = GENERATE(false, true);
    const bool encrypted = GENERATE(false, true);
    CAPTURE(in_store, encrypted);
    Destination destination(in_store, encrypted);
    std::mt19937 random(1);
    Source first("rabbit@a", random);
    Source second("rabbit@b", random);
    const auto contested = first.back_up(0);
    REQUIRE(second.back_up(0) == contested);
    REQUIRE(destination.copy(first.repository, contested));
    CHECK_FALSE(destination.copy(second.repository, contested));
    std::map<std::string, Files> copied{{contested, first.node.files()}};

    const auto next = second.back_up(10);
    REQUIRE(destination.copy(second.repository, next));
    copied[next] = second.node.files();
    destination.require_exactly(copied);
    CHECK(is_relocated(destination, next));
    CHECK(has_copy(second.repository, destination.open(), next));
    CHECK_FALSE(has_copy(second.repository, destination.open(), contested));

    // A frequent schedule stays cheap.
    second.node.put("data/new", "more");
    const auto appended = second.back_up(20);
    REQUIRE(destination.append(second.repository, next, appended));
    copied[appended] = second.node.files();
    destination.require_exactly(copied);

    SECTION("its lost packs are copied again") {
        const auto target = destination.open();
        for (const auto& use : target.read_manifest(appended).uses()) {
            target.file_system().remove(target.pack_path(use.pack));
        }
        REQUIRE(destination.copy(second.repository, next));
        REQUIRE(destination.copy(second.repository, appended));
    }
    SECTION("deleting leaves the other broker's backups whole") {
        const auto deleted = GENERATE_REF(contested, next);
        destination.remove(deleted);
        copied.erase(deleted);
    }
    destination.require_exactly(copied);
}

TEST_CASE("an append does not overwrite the pack of another broker's deleted backup") {
    Destination destination(GENERATE(false, true), false);
    std::mt19937 random(1);
    Source late("rabbit@a", random);
    Source other("rabbit@b", random);
    const auto parent = late.back_up(0);
    REQUIRE(destination.copy(late.repository, parent));
    std::map<std::string, Files> copied{{parent, late.node.files()}};
    const auto contested = other.back_up(10);
    const auto successor = other.back_up(20);
    REQUIRE(destination.copy(other.repository, successor));
    copied[successor] = other.node.files();

    late.node.put("data/new", "more");
    REQUIRE(late.back_up(10) == contested);
    CHECK_FALSE(destination.append(late.repository, parent, contested));
    destination.require_exactly(copied);
    REQUIRE(destination.copy(late.repository, contested));
    copied[contested] = late.node.files();
    destination.require_exactly(copied);
}

TEST_CASE("a node backup and a cluster backup with one ID do not displace each other") {
    Destination destination(GENERATE(false, true), false);
    const bool is_cluster_first = GENERATE(false, true);
    std::mt19937 random(1);
    Source single("rabbit@single", random);
    MemoryFileSystem disk;
    const auto cluster = Repository::open_or_create(disk, "/cluster");
    const std::string cluster_parent = "20261122T073240.000Z";
    write_cluster(cluster, cluster_parent);
    const auto parent = single.back_up(-2000);
    REQUIRE(destination.copy(cluster, cluster_parent));
    REQUIRE(destination.copy(single.repository, parent));

    const std::string id = "20261122T073251.512Z";
    write_cluster(cluster, id);
    REQUIRE(single.back_up(10'000) == id);
    const auto& winner = is_cluster_first ? cluster : single.repository;
    const auto& loser = is_cluster_first ? single.repository : cluster;
    REQUIRE(destination.copy(winner, id));
    CHECK_FALSE(destination.append(loser, is_cluster_first ? parent : cluster_parent, id));
    CHECK_FALSE(destination.copy(loser, id));
    CHECK(has_copy(winner, destination.open(), id));
    CHECK(destination.open().list().size() == 3);
    CHECK(in_doubt(destination.open()).empty());
}

TEST_CASE("whatever brokers copy, append and delete, every copy stays whole") {
    const bool in_store = GENERATE(false, true);
    const unsigned seed = GENERATE(1U, 2U, 3U);
    CAPTURE(in_store, seed);
    Destination destination(in_store, false);
    std::mt19937 random(seed);
    // Containers often have the same node name.
    std::array sources{Source("rabbit@a", random), Source("rabbit@a", random),
                       Source("rabbit@b", random)};
    std::map<std::string, Files> copied;
    for (int round = 0; round < 10; ++round) {
        for (Source& source : sources) {
            source.node.change();
            const auto id = source.back_up(round * 10 + static_cast<int>(random() % 3));
            CAPTURE(round, id);
            if (random() % 5 == 0) {
                continue;  // skipped as unchanged
            }
            const bool is_copied = destination.append(source.repository, source.last_copied, id) ||
                                   destination.copy(source.repository, id);
            REQUIRE(is_copied == !copied.contains(id));
            if (is_copied) {
                copied[id] = source.node.files();
                source.last_copied = id;
            }
            if (random() % 2 == 0) {
                const auto deleted = std::next(copied.begin(), std::ssize(copied) / 2);
                destination.remove(deleted->first);
                copied.erase(deleted);
            }
        }
        destination.require_exactly(copied);
    }
}

}  // namespace shared_destination_cases
