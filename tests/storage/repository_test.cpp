// A repository in a store is like one on a disk, whoever dies while he writes to it.
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/changing_node.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sampling.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace repository_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace storage_test;
using namespace std::chrono_literals;

namespace {

const Path root = "s3://bucket/place";
const Timestamp first_time = sample_time();
const Timestamp second_time = sample_time() + 1h;
const Timestamp third_time = sample_time() + 2h;

// One process that works in the store.
struct Process {
    explicit Process(std::shared_ptr<Contents> contents, MemoryStore::Before before = {})
        : files(std::make_unique<MemoryStore>(std::move(contents), std::move(before)), root) {}
    Repository open() { return Repository::open_or_create(files, root); }
    ObjectFileSystem files;
};

void require_whole(const Repository& repository) {
    for (const std::string& id : repository.list()) {
        REQUIRE(verify_backup(repository, id).whole());
        REQUIRE(read_backup(repository, id) == sample_files());
    }
}

// Nothing is there that no backup needs.
void require_clean(Contents& contents, const Repository& repository) {
    std::vector<std::string> expected{"manifests/", "packs/", "repository.json"};
    for (const std::string& id : repository.list()) {
        expected.push_back("manifests/" + id + ".manifest");
        const ManifestReader manifest = repository.read_manifest(id);
        for (const PackSize& pack : manifest.summary().packs) {
            expected.push_back("packs/" + pack.name + ".pack");
        }
    }
    std::ranges::sort(expected);
    auto keys = contents.keys();
    std::erase(keys, "highest-id");
    REQUIRE(keys == expected);
    REQUIRE(contents.uploads.empty());
}

// Runs `work` in a process that dies at its first call, its second one, and so on. Later another
// one comes, and `check` looks at what it finds.
void die_at_every_call(const std::function<void(Process&)>& prepare,
                       const std::function<void(Process&)>& work,
                       const std::function<void(Contents&, Process&, bool)>& check) {
    for (unsigned call = 1 + sampling::offset(3);; call += sampling::stride(3)) {
        CAPTURE(call);
        const auto contents = std::make_shared<Contents>();
        {
            Process process(contents);
            prepare(process);
        }
        const auto died = std::make_shared<bool>(false);
        {
            Process process(contents, die_at(call, died));
            try {
                work(process);
            } catch (const Error& error) {
                REQUIRE(error.code() == ErrorCode::failed);
                REQUIRE(has(error.what(), "cannot be reached"));
            }
        }
        contents->pass(11min);
        Process next(contents);
        check(*contents, next, *died);
        if (!*died) {
            break;
        }
    }
}

}  // namespace

TEST_CASE("a repository is made in a store, and filled, read and emptied there") {
    const auto contents = std::make_shared<Contents>();
    Process process(contents);
    CHECK(error_of([&] { Repository::open(process.files, root); }).code() == ErrorCode::not_found);
    const Repository repository = process.open();
    CHECK(repository.directory() == root);
    CHECK(repository.list().empty());
    const auto first = write_sample(repository, first_time);
    const auto second = write_sample(repository, second_time);
    require_clean(*contents, repository);

    Process other(contents);
    const Repository same = Repository::open(other.files, root / "");
    CHECK(same.id() == repository.id());
    CHECK(same.list() == std::vector{first, second});
    require_whole(same);
    protect(same, first, {});
    const Lock lock(process.files, root, "delete");
    CHECK(error_of([&] { delete_backup(repository, lock, first); }).code() == ErrorCode::kept);
    CHECK(error_of([&] { const Lock two(other.files, root, "delete"); }).code() ==
          ErrorCode::locked);
    unprotect(same, first);
    delete_backup(repository, lock, first);
    delete_backup(repository, lock, second);
    CHECK(same.list().empty());
}

TEST_CASE("the claim names the holder of the lock, and no key is written twice for it") {
    const auto contents = std::make_shared<Contents>();
    Process one(contents);
    Process two(contents);
    one.open();
    const auto refusal = [&] {
        contents->pass(5s);
        return std::string(error_of([&] { const Lock lock(two.files, root, "delete"); }).what());
    };
    {
        const Lock lock(one.files, root, "prune");
        CHECK_THAT(refusal(), Catch::Contains("locked by process") && Catch::Contains("(prune, "));
        const auto claim = std::ranges::find_if(contents->objects, [](const auto& object) {
            return object.first.starts_with("lock.claims/");
        });
        contents->objects.erase(claim);
        CHECK(error_of([&] { lock.throw_unless_held(); }).code() == ErrorCode::locked);
    }
    CHECK(std::ranges::count(contents->requests, "PUT lock") == 0);
    CHECK(std::ranges::count(contents->requests, "DELETE lock") == 0);

    // As older versions write them.
    contents->put("lock.claims/0",
                  R"({"host":"old","pid":7,"process_start":1,"process_space":""})");
    contents->put(
        "lock",
        R"({"host":"old","pid":7,"process_start":1,"boot_id":"","command":"copy","since":"then"})");
    CHECK_THAT(refusal(), Catch::Contains("process 7 on host old (copy, since then)"));
}

TEST_CASE("a repository in a store that has lost manifests/ frees nothing") {
    const auto contents = std::make_shared<Contents>();
    write_sample(Process(contents).open(), first_time);
    std::erase_if(contents->objects,
                  [](const auto& object) { return object.first.starts_with("manifests/"); });
    const auto before = contents->keys();
    Process next(contents);
    CHECK(error_of([&] { next.open().list(); }).code() == ErrorCode::damaged);
    CHECK(error_of([&] { write_sample(next.open(), second_time); }).code() == ErrorCode::damaged);
    CHECK(contents->keys() == before);
}

TEST_CASE("those who write parts of one backup work in a store at the same time") {
    const auto contents = std::make_shared<Contents>();
    Process one(contents);
    Process two(contents);
    Process stranger(contents);
    one.open();
    const std::string group = "20261122T073241.512Z";
    const auto join = [&](Process& process) {
        return std::make_unique<Lock>(process.files, root, "create", this_process(), group);
    };
    const auto refuse_stranger = [&] {
        const auto error = error_of([&] { const Lock lock(stranger.files, root, "delete"); });
        CHECK(error.code() == ErrorCode::locked);
    };
    auto first = join(one);
    CHECK(first->begin_of_others().empty());
    contents->pass(5s);
    auto second = join(two);
    contents->pass(5s);
    CHECK(first->begin_of_others() == group);
    second->exclusively([&] { second->choose("20261122T073241.600Z"); });
    CHECK(first->last_chosen_by_others() == "20261122T073241.600Z");
    first->exclusively([&] { first->throw_unless_held(); });
    refuse_stranger();
    first.reset();
    refuse_stranger();
    second.reset();
    CHECK_NOTHROW(Lock(stranger.files, root, "delete"));
}

TEST_CASE("a cluster's backup is published with a part that came a moment ago") {
    const auto contents = std::make_shared<Contents>();
    Process one(contents);
    Process two(contents);
    const auto repository = one.open();
    const Lock lock(one.files, root, "create", this_process(), sample_cluster_id);
    const auto own = write_part(repository, "rabbit@a", true, sample_cluster_id, &lock);
    contents->pass(5s);
    REQUIRE(repository.list_manifests().size() == 1);
    const Lock its_lock(two.files, root, "create", this_process(), sample_cluster_id);
    const auto other = write_part(two.open(), "rabbit@b", false, sample_cluster_id, &its_lock);
    repository.publish_cluster(lock, sample_cluster_id,
                               to_text(sample_cluster({own, other}), sample_cluster_id));
    CHECK(repository.has_cluster(sample_cluster_id));
}

TEST_CASE("a writer that dies at any step leaves no half backup, and the next one cleans up") {
    die_at_every_call([](Process&) {},
                      [](Process& process) { write_sample(process.open(), first_time); },
                      [](Contents& contents, Process& next, bool) {
                          const Repository repository = next.open();
                          require_whole(repository);
                          const auto id = write_sample(repository, second_time);
                          REQUIRE(repository.list().back() == id);
                          require_whole(repository);
                          require_clean(contents, repository);
                      });
}

TEST_CASE("a writer that dies while a long pack is on its way leaves nothing of it") {
    const auto content = sample_bytes(40'000);
    die_at_every_call(
        [](Process& process) { write_sample(process.open(), first_time); },
        [&](Process& process) {
            const Repository repository = process.open();
            const Lock lock(process.files, root, "create");
            BackupWriter writer(repository, lock, second_time);
            auto file = writer.add_file("data/long", "data");
            for (std::size_t at = 0; at < content.size(); at += 1000) {
                file.append(std::string_view(content).substr(at, 1000));
            }
            file.close();
            writer.publish(sample_summary());
        },
        [&](Contents& contents, Process& next, bool died) {
            const Repository repository = next.open();
            const auto ids = repository.list();
            REQUIRE((ids.size() == 2 || died));
            if (ids.size() == 2) {
                REQUIRE((read_backup(repository, ids.back()).at("data/long") == content));
            }
            write_sample(repository, third_time);
            require_clean(contents, repository);
        });
}

TEST_CASE("a deletion that dies at any step harms no other backup") {
    die_at_every_call(
        [](Process& process) {
            write_sample(process.open(), first_time);
            write_sample(process.open(), second_time);
        },
        [](Process& process) {
            const Repository repository = process.open();
            const Lock lock(process.files, root, "delete");
            delete_backup(repository, lock, repository.list().front());
        },
        [](Contents& contents, Process& next, bool died) {
            const Repository repository = next.open();
            REQUIRE((repository.list().size() == 1 || died));
            require_whole(repository);
            write_sample(repository, third_time);
            REQUIRE(std::ranges::none_of(
                contents.keys(), [](const std::string& key) { return key.starts_with("lock"); }));
        });
}

TEST_CASE("backups that build upon each other are copied into a store and out of it") {
    for (unsigned seed = 1 + sampling::offset(5); seed <= 8; seed += sampling::stride(5)) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        MemoryFileSystem disk;
        const Repository source = Repository::open_or_create(disk, "/source");
        const auto contents = std::make_shared<Contents>();
        Process process(contents);
        const Repository store = process.open();
        ChangingNode node("rabbit@here", random);
        std::map<std::string, Files> all;
        for (int number = 0; number < 6; ++number) {
            node.change();
            const auto id = node.back_up(source, first_time + number * 1h, number == 3);
            all[id] = node.files();
        }
        const auto copy = [](const Repository& from, const Repository& to, const std::string& id) {
            const Lock lock(to.file_system(), to.directory(), "copy");
            BackupCopy copying(from, to, lock);
            copying.add(id);
            copying.finish();
        };
        auto order = source.list();
        std::ranges::shuffle(order, random);
        const Repository back = Repository::open_or_create(disk, "/back");
        for (const auto& id : order) {
            copy(source, store, id);
            for (const auto& there : store.list()) {
                REQUIRE(verify_backup(store, there).whole());
                REQUIRE((read_backup(store, there) == all.at(there)));
            }
        }
        for (const auto& id : order) {
            copy(store, back, id);
        }
        while (!order.empty()) {
            {
                const Lock lock(process.files, root, "delete");
                delete_backup(store, lock, order.back());
            }
            order.pop_back();
            for (const auto& id : order) {
                REQUIRE(verify_backup(store, id).whole());
                REQUIRE((read_backup(store, id) == all.at(id)));
                REQUIRE((read_backup(back, id) == all.at(id)));
            }
        }
        REQUIRE(contents->uploads.empty());
    }
}

TEST_CASE("a writer that is paused at any request leaves no backup without packs") {
    const std::string kind = GENERATE("backup", "part", "copy");
    MemoryFileSystem disk;
    const auto source = Repository::open_or_create(disk, "/r");
    const auto id = write_sample(source, first_time);
    for (unsigned paused_at = 1 + sampling::offset(3);; paused_at += sampling::stride(3)) {
        CAPTURE(kind, paused_at);
        const auto contents = std::make_shared<Contents>();
        Process(contents).open();
        std::atomic<unsigned> requests = 0;
        Process paused(contents, [&] {
            if (++requests == paused_at) {
                contents->pass(11min);
                Process other(contents);
                collect_garbage(other.open(), Lock(other.files, root, "prune"));
            }
        });
        try {
            const auto repository = paused.open();
            if (kind == "backup") {
                write_sample(repository, first_time);
            } else if (kind == "part") {
                const Lock lock(paused.files, root, "create", this_process(), sample_cluster_id);
                write_part(repository, "rabbit@a", true, sample_cluster_id, &lock);
            } else {
                const Lock lock(paused.files, root, "copy");
                BackupCopy(source, repository, lock, {}).add(id);
            }
            REQUIRE(repository.list_manifests().size() == 1);
        } catch (const Error& error) {
            INFO(error.what());
            REQUIRE(error.code() == ErrorCode::locked);
        }
        Process next(contents);
        for (const std::string& manifest : next.open().list_manifests()) {
            REQUIRE(verify_backup(next.open(), manifest).whole());
        }
        if (requests < paused_at) {
            break;
        }
    }
}

TEST_CASE("an undeletable pack is reported, and stops neither the cleanup nor a backup") {
    const auto contents = std::make_shared<Contents>();
    Process process(contents);
    const auto repository = process.open();
    const auto id = write_sample(repository, first_time);
    const auto pack = id + ".0001.pack";
    contents->undeletable = [&](const std::string& key) { return key.ends_with(pack); };
    const auto deleted = delete_backup(repository, Lock(process.files, root, "delete"), id);
    CHECK(has(deleted.housekeeping.warning().value_or(""), pack));
    CHECK(process.files.list(repository.packs()) == std::vector{pack});
    contents->objects.erase("highest-id");
    CHECK(write_sample(repository, first_time) > id);
    contents->undeletable = {};
    write_sample(repository, second_time);
    require_whole(repository);
    require_clean(*contents, repository);
}

TEST_CASE("backups and copies continue in a store that refuses every deletion") {
    const auto contents = std::make_shared<Contents>();
    contents->undeletable = [](const std::string&) { return true; };
    Process process(contents);
    const auto repository = process.open();
    for (const char* key :
         {"packs/20200101T000000.000Z.0001.pack", "packs/x.tmp", "manifests/x.tmp",
          "marks/20200101T000000.000Z.verified", "writers/stale"}) {
        contents->put(key, "x");
    }
    write_sample(Process(contents).open(), first_time);
    MemoryFileSystem disk;
    const auto source = Repository::open_or_create(disk, "/r");
    const Lock lock(process.files, root, "copy");
    BackupCopy copy(source, repository, lock, {});
    copy.add(write_sample(source, second_time));
    copy.finish();
    CHECK(has(copy.cleanup_warning().value_or(""), "cannot delete"));
    CHECK(repository.list().size() == 2);
    require_whole(repository);
}

TEST_CASE("an undeletable manifest does not keep other backups from being deleted") {
    const auto contents = std::make_shared<Contents>();
    Process process(contents);
    const auto repository = process.open();
    const std::vector ids{write_sample(repository, first_time),
                          write_sample(repository, second_time)};
    contents->undeletable = [&](const std::string& key) {
        return key.ends_with(ids[0] + ".manifest");
    };
    CHECK_THROWS_WITH(Removal(repository, Lock(process.files, root, "prune")).delete_manifests(ids),
                      Catch::Contains(ids[0]));
    CHECK(repository.list() == std::vector{ids[0]});
    require_clean(*contents, repository);
}

TEST_CASE("backups are deleted in batches, but each is proven deletable by itself") {
    const auto contents = std::make_shared<Contents>();
    Process process(contents);
    const auto repository = process.open();
    std::vector<std::string> ids;
    for (int number = 0; number < 30; ++number) {
        ids.push_back(write_sample(repository, first_time + std::chrono::seconds(number)));
    }
    const HeldListing listing(process.files);
    const Lock lock(process.files, root, "prune");
    Removal removal(repository, lock);
    repository.list();
    // No listing shows this protection.
    protect(Process(contents).open(), ids[7], {});
    contents->falsify = [](const std::string&, ObjectStore::Listing& found) {
        std::erase_if(found.objects, [](const auto& one) { return one.key.contains("protected"); });
    };
    contents->removals = 0;
    CHECK(removal.delete_manifests(ids).size() == 29);
    CHECK(removal.finish().packs >= 29);
    contents->falsify = {};
    // The manifests, the claim for the marks, and the packs.
    CHECK(contents->removals <= 4);
    CHECK(repository.list() == std::vector{ids[7]});
    require_whole(repository);
}

TEST_CASE("the retention of continuous copies trims only what is worth the time and the requests") {
    const auto contents = std::make_shared<Contents>();
    const auto age = GENERATE(1h, 25h);
    contents->clock = std::chrono::floor<std::chrono::milliseconds>(now().time_since_epoch() - age);
    Process process(contents);
    const auto repository = process.open();
    // Each of these has a pack of its own, of which the last backup needs only a few bytes.
    const std::vector<std::uint64_t> unused{100'000, 3'000'000, 2'000'000};
    std::vector<std::string> ids;
    std::vector<Extent> needed;
    const auto publish = [&](std::uint64_t unused_bytes) {
        const Lock lock(process.files, root, "create");
        BackupWriter writer(repository, lock, first_time + 1s * ids.size(), {});
        if (!ids.empty()) {
            build_upon_newest(repository, writer, sample_summary().node);
        }
        for (auto left = unused_bytes; left > 0; left -= 100'000) {
            writer.store(sample_bytes(100'000, static_cast<unsigned>(left)));
        }
        needed.push_back(writer.store(sample_bytes(100, static_cast<unsigned>(ids.size()))));
        FileEntry entry;
        entry.path = "data/file";
        entry.kind = "data";
        entry.size = 100 * needed.size();
        entry.extents = needed;
        writer.add_entry(std::move(entry));
        writer.publish(sample_summary());
        return writer.id();
    };
    for (const auto bytes : unused) {
        ids.push_back(publish(bytes));
    }
    const auto last = publish(0);
    const auto trimmed_with = [&](const TrimLimits& limits) {
        const Lock lock(process.files, root, "prune");
        Removal removal(repository, lock);
        removal.delete_manifests(ids);
        removal.finish(limits);
        CHECK(verify_backup(repository, last).whole());
        std::vector<bool> is_trimmed;
        for (std::size_t index = 0; index < ids.size(); ++index) {
            const auto status =
                process.files.status(repository.pack_path(needed[index].pack.text()));
            is_trimmed.push_back(status.value().size < unused[index]);
        }
        return is_trimmed;
    };
    SECTION("a user's deletion trims all") {
        CHECK(trimmed_with({}) == std::vector{true, true, true});
    }
    SECTION("a small gain counts after a day") {
        const TrimLimits limits{.least_gain_if_recent = between_copies.least_gain_if_recent};
        CHECK(trimmed_with(limits) == std::vector{age > 24h, true, true});
    }
    SECTION("without time, only the largest gain is taken") {
        CHECK(trimmed_with({.time = 0ms}) == std::vector{false, true, false});
    }
}

TEST_CASE("a repository without directory markers survives the deletion of its last backup") {
    const auto contents = std::make_shared<Contents>();
    const auto id = write_sample(Process(contents).open(), first_time);
    const auto mirror = [&] {
        std::erase_if(contents->objects,
                      [](const auto& object) { return object.first.ends_with('/'); });
    };
    mirror();
    Process process(contents);
    CHECK(delete_backup(process.open(), Lock(process.files, root, "delete"), id).packs > 0);
    if (GENERATE(false, true)) {
        mirror();
    }
    Process next(contents);
    CHECK(next.open().list().empty());
    write_sample(next.open(), second_time);
    require_clean(*contents, next.open());
}

}  // namespace repository_cases
