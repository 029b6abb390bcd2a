// Copies of backups in another repository: whole or not there, and as good as what they come from,
// whatever is deleted on either side.
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/copy/archive.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/changing_node.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/faulty_file_system.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/old_manifest.hpp"
#include "tests/repository/sampling.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace copy_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

#ifdef HOT_BACKUP_SANITIZE
constexpr unsigned rounds = 2;
#else
constexpr unsigned rounds = 12;
#endif

// The node gets another history in this one, and not in the next.
constexpr unsigned first_seed = 3;

using Contents = std::map<std::string, Files>;

void require_as_they_were(const Repository& repository, const Contents& all) {
    std::vector<std::string> ids;
    for (const auto& [id, files] : all) {
        ids.push_back(id);
    }
    REQUIRE(repository.list() == ids);
    for (const auto& [id, files] : all) {
        CAPTURE(repository.directory(), id);
        const auto report = verify_backup(repository, id);
        REQUIRE((report.whole() ? "" : report.findings.front().reason) == "");
        REQUIRE((read_backup(repository, id) == files));
    }
}

std::uint64_t copy(const Repository& source, const Repository& target,
                   const std::vector<std::string>& ids) {
    const Lock lock(target.file_system(), target.directory(), "copy");
    BackupCopy copy(source, target, lock);
    std::uint64_t bytes = 0;
    for (const std::string& id : ids) {
        bytes += has_copy(source, target, id) ? 0 : copy.add(id);
    }
    copy.finish();
    return bytes;
}

void remove(const Repository& repository, const std::string& id) {
    const Lock lock(repository.file_system(), repository.directory(), "delete");
    delete_backup(repository, lock, id);
}

void remove_some(const Repository& repository, Contents& all, std::mt19937& random) {
    const Lock lock(repository.file_system(), repository.directory(), "prune");
    Removal removal(repository, lock);
    for (auto backup = all.begin(); backup != all.end();) {
        const bool goes = random() % 4 == 0;
        if (goes) {
            REQUIRE(removal.delete_manifests({backup->first}).size() == 1);
        }
        backup = goes ? all.erase(backup) : std::next(backup);
    }
    removal.finish();
}

// A backup each minute, and a change of the node before each.
Contents back_up_changes(ChangingNode& node, const Repository& repository, unsigned count) {
    Contents all;
    for (unsigned i = 0; i < count; ++i) {
        node.change();
        const auto id = node.back_up(repository, sample_time() + std::chrono::minutes(i), false);
        all.emplace(id, node.files());
    }
    return all;
}

}  // namespace

TEST_CASE("copies stay whole, whichever are copied, deleted or made on either side") {
    std::uint64_t copied = 0;
    for (unsigned seed = first_seed; seed < first_seed + rounds; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        MemoryFileSystem disk;
        const Repository source = Repository::open_or_create(disk, "/s");
        const Repository target = Repository::open_or_create(disk, "/t");
        std::vector<ChangingNode> nodes;
        nodes.emplace_back("rabbit@a", random);
        nodes.emplace_back("rabbit@b", random);
        Contents here;
        Contents there;
        // In half of the rounds a node of the source makes backups in the target, too.
        const bool mixed = seed % 2 == 1;
        Timestamp time = sample_time();
        for (unsigned step = 0; step < 40; ++step) {
            CAPTURE(step);
            time += std::chrono::minutes(1 + random() % 100);
            const auto back_up = [&](ChangingNode& node, const Repository& repository,
                                     Contents& all) {
                node.change();
                const auto id = node.back_up(repository, time, random() % 10 == 0);
                all.emplace(id, node.files());
            };
            switch (random() % 5) {
                case 0:
                    remove_some(source, here, random);
                    break;
                case 1:
                    remove_some(target, there, random);
                    break;
                case 2:
                    back_up(nodes[mixed ? random() % 2 : 1], target, there);
                    break;
                default:
                    back_up(nodes[mixed ? random() % 2 : 0], source, here);
            }
            const Lock lock(disk, "/t", "copy");
            BackupCopy copy(source, target, lock);
            std::vector<std::string> ids = source.list();
            std::shuffle(ids.begin(), ids.end(), random);
            ids.resize(std::min<std::size_t>(ids.size(), random() % 4));
            for (const std::string& id : ids) {
                if (has_copy(source, target, id)) {
                    REQUIRE(there.contains(id));
                    continue;
                }
                REQUIRE(!there.contains(id));
                copy.add(id);
                there.emplace(id, here.at(id));
                ++copied;
            }
            copy.finish();
            require_as_they_were(target, there);
        }
        require_as_they_were(source, here);
    }
    CHECK(copied > 10 * rounds);
}

TEST_CASE("a deletion frees its data, although another history needs as much of the same pack",
          "[plain]") {
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const Repository target = Repository::open_or_create(disk, "/t");
    const Files files{{"data/left", sample_bytes(20'000, 1)},
                      {"data/right", sample_bytes(20'000, 2)}};
    const auto base = [&] {
        const Lock lock(disk, "/s", "create");
        BackupWriter writer(source, lock, sample_time(), {.compression = Compression::none});
        for (const auto& [path, content] : files) {
            auto file = writer.add_file(path, "metadata");
            file.append(content);
            file.close();
        }
        writer.publish(sample_summary());
        return writer.id();
    }();
    const auto keep_only = [&](const Repository& repository, const std::string& path, int hour) {
        const Lock lock(disk, repository.directory(), "create");
        BackupWriter writer(repository, lock, sample_time() + std::chrono::hours(hour));
        writer.add_entry(repository.find_file(base, path));
        writer.publish(sample_summary());
        return writer.id();
    };
    copy(source, target, {base});
    const auto left = keep_only(source, "data/left", 1);
    const auto right = keep_only(target, "data/right", 2);
    copy(source, target, {left});
    const auto pack =
        target.pack_path(target.find_file(left, "data/left").extents.at(0).pack.text());

    remove(target, base);
    CHECK(has(disk.content(pack), files.at("data/left")));
    remove(target, left);
    CHECK_FALSE(has(disk.content(pack), files.at("data/left")));
    require_as_they_were(target, {{right, {{"data/right", files.at("data/right")}}}});
}

TEST_CASE("the next copy brings what has changed, and nothing that was there") {
    std::mt19937 random(1);
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const Repository target = Repository::open_or_create(disk, "/t");
    ChangingNode node("rabbit@a", random);
    node.put("data/large", sample_bytes(200'000));
    const auto first = node.back_up(source, sample_time(), false);
    node.put("data/small", sample_bytes(100));
    const auto second = node.back_up(source, sample_time() + std::chrono::hours(1), false);
    CHECK(copy(source, target, {first}) > 200'000);
    CHECK(copy(source, target, {second}) < 5'000);
    CHECK(copy(source, target, {first, second}) == 0);
}

TEST_CASE("a copy of the last of many has what that one needs, and the others fill the holes") {
    std::mt19937 random(1);
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const Repository target = Repository::open_or_create(disk, "/t");
    ChangingNode node("rabbit@a", random);
    Contents all;
    for (unsigned i = 0; i < 5; ++i) {
        node.change();
        node.put("data/large", sample_bytes(100'000, i));
        const auto id = node.back_up(source, sample_time() + std::chrono::minutes(i), false);
        all.emplace(id, node.files());
    }
    const auto last = all.rbegin()->first;
    const auto bytes = copy(source, target, {last});
    require_as_they_were(target, {{last, all.at(last)}});
    CHECK(copy(source, target, source.list()) > 2 * bytes);
    require_as_they_were(target, all);
    // Deleted there, it leaves holes, and comes back.
    const auto second = std::next(all.begin())->first;
    remove(target, second);
    CHECK(copy(source, target, {second}) > 100'000);
    require_as_they_were(target, all);
}

TEST_CASE("a copy that is cut off leaves nothing half-done, and goes on") {
    std::mt19937 random(1);
    MemoryFileSystem prepared;
    const Repository original = Repository::open_or_create(prepared, "/s");
    Repository::open_or_create(prepared, "/t");
    std::mt19937 changes(1);
    ChangingNode node("rabbit@a", changes);
    const Contents all = back_up_changes(node, original, 3);
    protect(original, all.begin()->first, {sample_time(), "kept"});
    bool struck = true;
    unsigned index = 0;
    for (std::uint64_t at = 1; struck; at += 1 + at / 20) {
        if (!sampling::includes(index++, 7)) {
            continue;
        }
        CAPTURE(at);
        MemoryFileSystem disk(prepared);
        const Repository source = Repository::open(disk, "/s");
        FaultyFileSystem faulty(disk, {.at = at, .error = EIO, .lasting = true});
        try {
            copy(source, Repository::open(faulty, "/t"), source.list());
        } catch (const NotCopied&) {
            FAIL("a fault of the target is none of the source");
        } catch (const Error& error) {
            REQUIRE_FALSE(std::string(error.what()).empty());
        }
        struck = faulty.struck();
        if (at % 2 == 0) {
            disk.cut_power(random);
        }
        // Who looks at it now sees whole backups.
        const Repository there = Repository::open(disk, "/t");
        Contents known;
        for (const std::string& id : there.list()) {
            known.emplace(id, all.at(id));
        }
        require_as_they_were(there, known);
        const Repository here = Repository::open(disk, "/s");
        disk.remove("/t/lock");  // whoever held it is dead
        copy(here, there, here.list());
        require_as_they_were(there, all);
        REQUIRE(read_annotations(there, all.begin()->first).protection);
    }
}

TEST_CASE("what was copied before a cut is not written again", "[plain]") {
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    Repository::open_or_create(disk, "/t");
    const auto id = write_sample(source);
    const auto writes = [&](std::uint64_t cut_at) {
        FaultyFileSystem faulty(disk, {.at = cut_at, .error = EIO, .calls = {Call::append}});
        try {
            copy(source, Repository::open(faulty, "/t"), {id});
        } catch (const Error&) {
        }
        return faulty.counted();
    };
    const auto first = writes(8);  // that of the lock is the first
    REQUIRE(first == 8);
    const auto second = writes(0);
    remove(Repository::open(disk, "/t"), id);
    const auto all = writes(0);
    CHECK(second < all);
    CHECK(second + first <= all + 4);  // the lock, and what was cut off
}

TEST_CASE("no flipped bit of the source gets into a copy, and the others are copied") {
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const auto id = write_sample(source);
    const auto other = write_sample(source, sample_time() + std::chrono::hours(1));
    for (const Path& path : disk.files()) {
        if (!has(path.string(), id) || path.extension() == ".lock") {
            continue;
        }
        std::string& content = disk.content(path);
        constexpr std::size_t spacing = 7;
        for (std::size_t at = spacing * sampling::offset(7); at < content.size();
             at += spacing * sampling::stride(7)) {
            CAPTURE(path, at);
            content[at] = static_cast<char>(content[at] ^ 0x10);
            MemoryFileSystem elsewhere;
            const Repository target = Repository::open_or_create(elsewhere, "/t");
            const Error error = error_of([&] { copy(source, target, {id}); });
            REQUIRE(error.code() == ErrorCode::damaged);
            REQUIRE(has(error.what(), path.string()));
            copy(source, target, {other});
            REQUIRE(target.list() == std::vector<std::string>{other});
            REQUIRE(verify_backup(target, other).whole());
            // What there was of the damaged one is gone.
            for (const std::string& pack : elsewhere.list(target.packs())) {
                REQUIRE(pack.starts_with(other));
            }
            content[at] = static_cast<char>(content[at] ^ 0x10);
        }
    }
}

TEST_CASE("a damaged extent is named with a file that needs it", "[plain]") {
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const Repository target = Repository::open_or_create(disk, "/t");
    const auto id = write_sample(source);
    const auto extent = source.find_file(id, "metadata/snapshot").extents.back();
    disk.content(source.pack_path(extent.pack.text()))[extent.offset] ^= 1;
    const Error error = error_of([&] { copy(source, target, {id}); });
    CHECK(has(error.what(), "at offset " + std::to_string(extent.offset)));
    CHECK(has(error.what(), "metadata/snapshot needs it"));
}

TEST_CASE("a backup that is deleted while it is copied is not damaged") {
    MemoryFileSystem disk;
    const Repository target = Repository::open_or_create(disk, "/t");
    write_sample(Repository::open_or_create(disk, "/s"));
    bool struck = true;
    for (std::uint64_t at = 1 + sampling::offset(3); struck; at += sampling::stride(3)) {
        CAPTURE(at);
        const auto id = Repository::open(disk, "/s").list().front();
        FaultyFileSystem faulty(disk,
                                {.at = at, .calls = {Call::open, Call::read}, .meanwhile = [&] {
                                     const Repository source = Repository::open(disk, "/s");
                                     remove(source, id);
                                     write_sample(source);
                                 }});
        const Repository source = Repository::open(faulty, "/s");
        try {
            copy(source, target, {id});
        } catch (const NotCopied& error) {
            CAPTURE(error.what());
            REQUIRE(error.code() == ErrorCode::not_found);
        }
        struck = faulty.struck();
        for (const std::string& copied : target.list()) {
            REQUIRE(verify_backup(target, copied).whole());
            remove(target, copied);
        }
    }
}

TEST_CASE("protection and log go along, and what was verified does not") {
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const Repository target = Repository::open_or_create(disk, "/t");
    const auto id = write_sample(source);
    protect(source, id, {sample_time(), "before the upgrade"});
    record_check(source, id, CheckKind::verified, {sample_time(), 0, 1, 2, "0.1.0", ""});
    append_to_log(source, id, {sample_time(), "note", "copied to tape"});
    copy(source, target, {id});
    const auto annotations = read_annotations(target, id);
    REQUIRE(annotations.protection);
    CHECK(annotations.protection->reason == "before the upgrade");
    CHECK_FALSE(annotations.verified);
    CHECK(read_later_log(target, id) == read_later_log(source, id));
    CHECK(error_of([&] { remove(target, id); }).code() == ErrorCode::kept);
}

TEST_CASE("a cluster's backup comes with the parts that the source has, and others add theirs") {
    MemoryFileSystem disk;
    const Repository first = Repository::open_or_create(disk, "/a");
    const Repository second = Repository::open_or_create(disk, "/b");
    const Repository target = Repository::open_or_create(disk, "/t");
    // So that the parts have IDs of their own.
    write_sample(second, sample_time() + std::chrono::milliseconds(1));
    const std::vector<ClusterPart> parts{write_part(first, "rabbit@a", true),
                                         write_part(second, "rabbit@b", false)};
    publish_sample(first, parts);
    publish_sample(second, parts);
    copy(first, target, {sample_cluster_id});
    CHECK(target.list() == std::vector<std::string>{sample_cluster_id});
    CHECK(has_copy(first, target, sample_cluster_id));
    CHECK_FALSE(has_copy(second, target, sample_cluster_id));
    copy(second, target, {sample_cluster_id});
    CHECK(has_copy(second, target, sample_cluster_id));
    for (const ClusterPart& part : parts) {
        CHECK(target.has_part(part));
        CHECK(read_backup(target, part.backup).size() >= sample_files().size() - 1);
    }
    CHECK(in_doubt(target).empty());
    remove(target, sample_cluster_id);
    CHECK(target.list_manifests().empty());
    CHECK(disk.list(target.packs()).empty());

    // Parts that have the same ID cannot be in one repository: nothing is half-done.
    const Repository third = Repository::open_or_create(disk, "/c");
    const auto own = write_sample(third);
    const ClusterPart same = write_part(third, "rabbit@a", true, "20261122T073241.000Z");
    REQUIRE(same.backup == parts.front().backup);
    publish_sample(third, {same}, "20261122T073241.000Z");
    copy(first, target, {sample_cluster_id});
    remove(third, own);
    CHECK(error_of([&] { copy(third, target, third.list()); }).code() == ErrorCode::failed);
    CHECK(target.list() == std::vector<std::string>{sample_cluster_id});
    CHECK(in_doubt(target).empty());
    remove(target, sample_cluster_id);

    // A part that is lost is damage.
    disk.remove(first.manifest_path(parts.front().backup));
    CHECK(error_of([&] { copy(first, target, {sample_cluster_id}); }).code() == ErrorCode::damaged);
    CHECK(target.list().empty());
}

TEST_CASE("what an archive cut down is a source and a target like any other") {
    std::mt19937 random(1);
    const harness::TempDir place;
    auto& disk = posix_file_system();
    const Repository source = Repository::open_or_create(disk, place / "s");
    ChangingNode node("rabbit@a", random);
    const Contents all = back_up_changes(node, source, 4);
    const auto last = all.rbegin()->first;
    {
        std::ofstream tar(place / "it.tar", std::ios::binary);
        Archive(source, last).write([&](std::string_view bytes) { tar << bytes; });
    }
    REQUIRE(harness::run("tar", {"-xf", place / "it.tar", "-C", place.path(), "--no-same-owner"})
                .exit_code == 0);
    const Repository unpacked = Repository::open(disk, place / ("rabbitmq-hot-backup-" + last));
    const Repository copied = Repository::open_or_create(disk, place / "t");
    copy(unpacked, copied, {last});
    require_as_they_were(copied, {{last, all.at(last)}});
    copy(source, unpacked, source.list());
    require_as_they_were(unpacked, all);
}

TEST_CASE("a manifest of the first releases is copied as it is", "[plain]") {
    MemoryFileSystem disk;
    const Repository source = Repository::open_or_create(disk, "/s");
    const Repository target = Repository::open_or_create(disk, "/t");
    const auto id = write_sample(source);
    const auto referring = next_backup_id(sample_time(), source.list().back());
    Summary summary = sample_summary();
    const FileEntry entry = source.find_file(id, "metadata/snapshot");
    summary.files = 1;
    summary.bytes = summary.stored_bytes = entry.size;
    {
        const auto file = disk.create(source.manifest_path(referring));
        OldManifestWriter writer(*file, referring, summary);
        writer.write_file(entry);
        writer.finish();
    }
    copy(source, target, {referring});
    CHECK(verify_backup(target, referring).whole());
    CHECK(disk.content(source.manifest_path(referring)) ==
          disk.content(target.manifest_path(referring)));
}

}  // namespace copy_cases
