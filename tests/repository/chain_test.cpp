// Backups that build upon each other: whichever are deleted, in whichever order, the others are as
// they were, and nothing stays that nobody needs.
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/archive.hpp"
#include "sidecar/repository/find_file.hpp"
#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "tests/repository/changing_node.hpp"
#include "tests/repository/faulty_file_system.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/repository/upon_newest.hpp"

#include <catch2/catch.hpp>
#include <cstdlib>
#include <random>

namespace chain_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

#ifdef HOT_BACKUP_SANITIZE
constexpr unsigned rounds = 2;
#else
constexpr unsigned rounds = 12;
#endif

void require_as_they_were(const Repository& repository, const std::map<std::string, Files>& all) {
    REQUIRE(repository.list().size() == all.size());
    for (const auto& [id, files] : all) {
        CAPTURE(id);
        REQUIRE(verify_backup(repository, id).whole());
        REQUIRE((read_backup(repository, id) == files));
    }
}

}  // namespace

TEST_CASE("any backups of a chain may be deleted, in any order") {
    for (unsigned seed = 0; seed < rounds; ++seed) {
        CAPTURE(seed);
        std::mt19937 random(seed);
        MemoryFileSystem disk;
        if (seed % 2 == 1) {
            disk.refuse_holes();
        }
        const Repository repository = Repository::open_or_create(disk, "/r");
        std::vector<ChangingNode> nodes;
        nodes.emplace_back("rabbit@a", random);
        nodes.emplace_back("rabbit@b", random);
        std::map<std::string, Files> backups;
        Timestamp time = sample_time();
        for (unsigned step = 0; step < 40; ++step) {
            CAPTURE(step);
            ChangingNode& node = nodes[random() % 5 == 0 ? 1 : 0];
            node.change();
            time += std::chrono::hours(random() % 3);
            backups.emplace(node.back_up(repository, time, random() % 10 == 0), node.files());
            if (random() % 2 == 0) {
                const Lock lock(disk, "/r", "prune");
                Removal removal(repository, lock);
                for (auto backup = backups.begin(); backup != backups.end();) {
                    const bool goes = random() % 4 == 0;
                    if (goes) {
                        REQUIRE(removal.delete_manifests({backup->first}).size() == 1);
                    }
                    backup = goes ? backups.erase(backup) : std::next(backup);
                }
                removal.finish();
                require_as_they_were(repository, backups);
            }
        }
        require_as_they_were(repository, backups);
        const Lock lock(disk, "/r", "delete");
        while (!backups.empty()) {
            auto one = backups.begin();
            std::advance(one, random() % backups.size());
            delete_backup(repository, lock, one->first);
            backups.erase(one);
            require_as_they_were(repository, backups);
        }
        REQUIRE(disk.list(repository.packs()).empty());
    }
}

TEST_CASE("the search for one file agrees with the reader of all files") {
    std::mt19937 random(1);
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    std::set<std::string> paths{"", "absent", "zzz"};
    for (const auto& [path, content] : node.files()) {
        paths.insert(path);
    }
    // Long names give the first list several extents.
    for (unsigned number = 0; number < 800; ++number) {
        const auto path = "data/" + std::to_string(number) + std::string(3000, 'x');
        node.put(path, "");
        if (number % 100 == 0) {
            paths.insert(path);
        }
    }
    for (unsigned step = 0; step < 2 + rounds / 2; ++step, node.change()) {
        const auto id = node.back_up(repository, sample_time() + std::chrono::minutes(step), false);
        auto manifest = repository.read_manifest(id);
        REQUIRE(manifest.lists().front().extents.size() > 1);
        const auto table = manifest.read_table();
        for (const auto& path : paths) {
            CAPTURE(step, path.substr(0, 20));
            const auto found = find_optional_file(repository, id, path);
            const auto* expected = table.find(path);
            REQUIRE(found.has_value() == (expected != nullptr));
            REQUIRE((!found || found->extents == expected->extents));
        }
    }
}

TEST_CASE("what no backup needs any more is given back, also within packs") {
    std::mt19937 random(1);
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    std::vector<std::string> ids;
    for (unsigned i = 0; i < 30; ++i) {
        ids.push_back(node.back_up(repository, sample_time() + std::chrono::minutes(i), false));
        node.change();
    }
    {
        const Lock lock(disk, "/r", "prune");
        Removal removal(repository, lock);
        removal.delete_manifests({ids.begin() + 1, ids.end() - 1});
        CHECK(removal.finish().bytes > 0);
    }
    PiecesByPack known;
    for (const std::string& id : {ids.front(), ids.back()}) {
        auto manifest = repository.read_manifest(id);
        add_pieces(manifest, known);
    }
    std::uint64_t needed = 0;
    for (const auto& [pack, pieces] : known) {
        for (const Piece& piece : pieces) {
            needed += piece.size;
        }
    }
    std::uint64_t held = 0;
    for (const std::string& name : disk.list(repository.packs())) {
        CHECK(known.contains(name.substr(0, name.size() - 5)));
        for (const char byte : disk.content(repository.packs() / name)) {
            held += byte == '\0' ? 0U : 1U;
        }
    }
    // What is not zero is needed, or is a pack's own.
    const std::uint64_t of_a_pack = std::getenv("HOT_BACKUP_TEST_ENCRYPTED") != nullptr ? 500 : 64;
    CHECK(held < needed + known.size() * of_a_pack);
}

TEST_CASE("an archive of one of a chain has what that one needs, and no more") {
    std::mt19937 random(2);
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    std::string last;
    for (unsigned i = 0; i < 10; ++i) {
        // Of all of these only the last is needed.
        node.put("data/large", sample_bytes(50'000, i));
        last = node.back_up(repository, sample_time() + std::chrono::minutes(i), false);
    }
    std::uint64_t packs = 0;
    for (const std::string& name : disk.list(repository.packs())) {
        packs += disk.content(repository.packs() / name).size();
    }
    std::uint64_t archived = 0;
    Archive(repository, last).write([&](std::string_view bytes) { archived += bytes.size(); });
    CHECK(packs > 500'000);
    CHECK(archived < 350'000);
}

TEST_CASE("space comes back with holes and without, and a power cut meanwhile harms nothing",
          "[plain]") {
    const bool holes = GENERATE(true, false);
    for (std::uint64_t call = 1;; ++call) {
        CAPTURE(holes, call);
        MemoryFileSystem disk;
        if (!holes) {
            disk.refuse_holes();
        }
        const Repository repository = Repository::open_or_create(disk, "/r");
        const auto back_up = [&](const Files& files) {
            const Lock lock(disk, "/r", "create");
            BackupWriter writer(repository, lock, sample_time());
            build_upon_newest(repository, writer, sample_summary().node);
            for (const auto& [path, content] : files) {
                auto file = writer.add_file(path, "data");
                file.append(content);
                file.close();
            }
            writer.publish(sample_summary());
            return writer.id();
        };
        const Files left{{"data/waiting", sample_bytes(1000, 2)}};
        const auto first = back_up({{"data/consumed", sample_bytes(10'000, 1)}, *left.begin()});
        const auto second = back_up(left);
        FaultyFileSystem faulty(disk, {.at = call, .error = EIO, .lasting = true});
        std::uint64_t freed = 0;
        try {
            freed =
                delete_backup(Repository::open(faulty, "/r"), Lock(faulty, "/r", "delete"), first)
                    .bytes;
        } catch (const Error&) {
            REQUIRE(faulty.struck());
        }
        std::mt19937 random(call);
        disk.cut_power(random);
        for (const auto& id : repository.list()) {
            REQUIRE(verify_backup(repository, id).whole());
        }
        REQUIRE((read_backup(repository, second) == left));
        if (!faulty.struck()) {
            CHECK(freed > 9900);
            CHECK(repository.open_pack(first + ".0001").is_cut_down() == !holes);
            break;
        }
    }
}

TEST_CASE("what a backup shares is left unread only after a recent, good verification") {
    std::mt19937 random(4);
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    std::vector<std::string> ids;
    for (unsigned n = 0; n < 3; ++n) {
        node.put("data/new" + std::to_string(n), sample_bytes(1000, n));
        ids.push_back(node.back_up(repository, sample_time() + std::chrono::minutes(n), false));
    }
    const auto verify = [&] { return verify_backup(repository, ids[2], {}, {sample_time()}); };
    const auto mark = [&](const std::string& id, Timestamp when, std::uint64_t findings) {
        record_check(repository, id, CheckKind::verified, {when, findings, 1, 1, "0.1.0", ""});
    };
    const auto all = verify_backup(repository, ids[2]).bytes;
    CHECK(verify().bytes == all);
    // The second backup is unverified, so its file is read too.
    mark(ids[0], sample_time(), 0);
    CHECK(verify().bytes == 2000);
    mark(ids[1], sample_time(), 1);
    CHECK(verify().bytes == all);
    mark(ids[1], sample_time() - std::chrono::seconds(1), 0);
    CHECK(verify().bytes == all);
    mark(ids[1], sample_time(), 0);
    CHECK(verify().bytes == 1000);
    CHECK(verify_backup(repository, ids[2]).bytes == all);
    delete_backup(repository, Lock(disk, "/r", "delete"), ids[1]);
    CHECK(verify().bytes == 2000);
    disk.remove(repository.pack_path(ids[0] + ".0001"));
    CHECK_FALSE(verify().whole());
}

TEST_CASE("what is stored and never named takes no space") {
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    const Lock lock(disk, "/r", "create");
    BackupWriter writer(repository, lock);
    const Extent first = writer.store("first");
    writer.store(sample_bytes(1'000'000));
    writer.add_entry({"data/file", "data", 9, {}, {first, writer.store("last")}, {}});
    writer.publish(sample_summary());
    CHECK(std::ranges::count(disk.content(repository.pack_path(first.pack.text())), '\0') >
          850'000);
    CHECK(read_backup(repository, writer.id()).at("data/file") == "firstlast");
}

TEST_CASE("a deletion takes nothing from a backup that cannot be read just now") {
    const bool holes = GENERATE(true, false);
    std::mt19937 random(5);
    MemoryFileSystem disk;
    if (!holes) {
        disk.refuse_holes();
    }
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    node.back_up(repository, sample_time(), false);
    const auto second = node.back_up(repository, sample_time(), false);
    const Files expected = node.files();
    for (unsigned n = 0; n < 20; ++n) {
        node.change();
    }
    node.back_up(repository, sample_time(), false);
    const Lock lock(disk, "/r", "delete");
    disk.content(repository.manifest_path(second))[300] ^= 1;
    delete_backup(repository, lock, repository.list().front());
    disk.content(repository.manifest_path(second))[300] ^= 1;
    CHECK((read_backup(repository, second) == expected));
}

TEST_CASE("the unreadable manifest of another node does not make a backup a full one") {
    std::mt19937 random(5);
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    const auto first = node.back_up(repository, sample_time(), false);
    const auto other = ChangingNode("rabbit@b", random).back_up(repository, sample_time(), false);
    disk.content(repository.manifest_path(other))[0] ^= 1;
    const auto second = node.back_up(repository, sample_time(), false);
    CHECK((repository.find_file(second, "data/100").extents ==
           repository.find_file(first, "data/100").extents));
    CHECK((read_backup(repository, second) == node.files()));
}

TEST_CASE("what deletions will free is known before, and is not what others share") {
    std::mt19937 random(GENERATE(1U, 2U, 3U));
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    std::vector<std::string> going;
    std::uint64_t added = 0;
    for (unsigned i = 0; i < 50; ++i) {
        const auto id = node.back_up(repository, sample_time() + std::chrono::minutes(i), false);
        node.change();
        if (i % 10 != 3) {
            going.push_back(id);
            const auto summary = repository.read_manifest(id).summary();
            added += new_bytes(summary) + summary.packs.size() * pack_header_size;
        }
    }
    const auto foreseen = bytes_freed_without(repository, {going.begin(), going.end()});
    const Lock lock(disk, "/r", "prune");
    Removal removal(repository, lock);
    CHECK(removal.delete_manifests(going) == going);
    CHECK(removal.finish().bytes == foreseen);
    CHECK(foreseen > 0);
    CHECK(foreseen < added);
}

TEST_CASE("backups that are verified in a row read once what they share, and each finds its damage",
          "[plain]") {
    std::mt19937 random(5);
    MemoryFileSystem disk;
    FaultyFileSystem counting(disk, {.calls = {Call::read}});
    const Repository repository = Repository::open_or_create(counting, "/r");
    ChangingNode node("rabbit@a", random);
    std::vector<std::string> ids;
    for (unsigned n = 0; n < 6; ++n) {
        node.put("data/new" + std::to_string(n), sample_bytes(100, n));
        ids.push_back(node.back_up(repository, sample_time() + std::chrono::minutes(n), false));
    }
    const Extent shared = repository.find_file(ids[2], "data/new2").extents.at(0);
    disk.punch_holes(repository.pack_path(shared.pack.text()), {{shared.offset, 4}});

    JustRead just_read;
    const TrustedExtents trusted{.just_read = &just_read, .is_series = GENERATE(false, true)};
    for (std::size_t n = 0; n < ids.size(); ++n) {
        const auto before = counting.counted();
        const auto alone = verify_backup(repository, ids[n]);
        const auto between = counting.counted();
        const auto in_a_row = verify_backup(repository, ids[n], {}, trusted);
        CHECK(in_a_row.findings.size() == (n >= 2 ? 1 : 0));
        CHECK(in_a_row.bytes == alone.bytes);
        CHECK((counting.counted() - between < (between - before) / 2) == (n > 0));
    }
}

TEST_CASE("a series finds what each backup finds alone, whichever byte is corrupt", "[plain]") {
    unsigned corrupt_backups = 0;
    for (unsigned seed = 0; seed < 5 * rounds; ++seed) {
        std::mt19937 random(seed);
        MemoryFileSystem disk;
        const Repository repository = Repository::open_or_create(disk, "/r");
        ChangingNode node("rabbit@a", random);
        for (unsigned step = 0; step < 10; ++step, node.change()) {
            node.back_up(repository, sample_time() + std::chrono::minutes(step), step == 7);
        }
        const auto ids = repository.list();
        const auto uses = repository.read_manifest(ids[random() % ids.size()]).uses();
        auto& pack = disk.content(repository.pack_path(uses[random() % uses.size()].pack));
        pack.at(random() % pack.size()) ^= 1;

        JustRead just_read;
        for (const auto& id : ids) {
            CAPTURE(seed, id);
            const auto alone = verify_backup(repository, id);
            const auto in_series =
                verify_backup(repository, id, {}, {.just_read = &just_read, .is_series = true});
            REQUIRE(in_series.findings.size() == alone.findings.size());
            REQUIRE(in_series.files == alone.files);
            REQUIRE(in_series.bytes == alone.bytes);
            corrupt_backups += alone.whole() ? 0U : 1U;
        }
    }
    CHECK(corrupt_backups > rounds);
}

TEST_CASE("the changes between two file tables lead from one backup to the other") {
    std::mt19937 random(2);
    MemoryFileSystem disk;
    const Repository repository = Repository::open_or_create(disk, "/r");
    ChangingNode node("rabbit@a", random);
    FileTable earlier;
    std::map<std::string, FileEntry> files;
    for (unsigned step = 0; step < 10 * rounds; ++step, node.change()) {
        CAPTURE(step);
        const auto id = node.back_up(repository, sample_time() + std::chrono::minutes(step), false);
        const auto table = repository.read_manifest(id).read_table(earlier);
        for (const auto [before, after] : changes_between(earlier, table)) {
            REQUIRE((before == nullptr || after == nullptr || *before != *after));
            REQUIRE((before == nullptr || files.erase(before->path) == 1));
            REQUIRE((after == nullptr || files.emplace(after->path, *after).second));
        }
        std::map<std::string, FileEntry> expected;
        for (auto manifest = repository.read_manifest(id);
             const auto file = manifest.next_file();) {
            expected.emplace(file->path, *file);
        }
        REQUIRE((files == expected));
        earlier = table;
    }
}

}  // namespace chain_cases
