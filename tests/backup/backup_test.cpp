// The story of a backup with a fault at every place where one can strike: of the file system, of
// the plugin, of the operator.
#include "sidecar/backup/backup.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"

#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/verify.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "sidecar/storage/node_file.hpp"
#include "tests/backup/plugin_double.hpp"
#include "tests/harness/wait.hpp"
#include "tests/repository/faulty_file_system.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/repository/sampling.hpp"

#include <catch2/catch.hpp>

#include <cerrno>
#include <set>

namespace backup_cases {

using namespace hot_backup;
using namespace engine_test;
using repository_test::FaultyFileSystem;
using repository_test::MemoryFileSystem;

namespace {

const std::string directory = "/repository";

BackupResult back_up_with(Behaviour behaviour, FileSystem& files,
                          const std::shared_ptr<Record>& record,
                          const std::function<void()>& interrupt = {}) {
    Broker broker(std::make_unique<PluginDouble>(std::move(behaviour), record));
    broker.on_interrupt(interrupt);
    return back_up(broker, files, {.repository = directory}, {});
}

// Everything that is listed is whole.
std::size_t count_whole_backups(FileSystem& files) {
    if (!files.status(directory)) {
        return 0;
    }
    std::vector<std::string> ids;
    try {
        ids = Repository::open(files, directory).list();
    } catch (const Error& error) {
        // Not made yet, or the making was interrupted; anything else is a defect.
        REQUIRE(error.code() == ErrorCode::not_found);
    }
    for (const auto& id : ids) {
        const auto repository = Repository::open(files, directory);
        REQUIRE(verify_backup(repository, id).whole());
        StoredSnapshot snapshot(repository, id);
        REQUIRE(SnapshotIndex::scan(snapshot).items() == 7);
    }
    return ids.size();
}

// The names of the files with what backups need.
std::vector<std::string> named_packs(const Repository& repository) {
    std::set<std::string> names;
    for (const auto& id : repository.list()) {
        for (const auto& use : repository.read_manifest(id).uses()) {
            names.insert(repository.pack_path(use.pack).filename().string());
        }
    }
    return {names.begin(), names.end()};
}

// A backup after the fault: the repository is not worse for it, and nothing is left over.
void next_backup_works(FileSystem& files) {
    const auto before = count_whole_backups(files);
    const auto result = back_up_with(well_behaved(), files, std::make_shared<Record>());
    REQUIRE(count_whole_backups(files) == before + 1);
    const auto repository = Repository::open(files, directory);
    REQUIRE_FALSE(files.status(repository.directory() / "lock"));
    // One that has nothing new has no pack.
    REQUIRE(files.list(repository.packs()) == named_packs(repository));
    REQUIRE(files.list(repository.manifests()).size() == before + 1);
}

}  // namespace

TEST_CASE("a backup names its node's cluster as it is called now") {
    MemoryFileSystem files;
    auto behaviour = well_behaved();
    behaviour.cluster_at_hello = "before";
    behaviour.cluster = "production";
    const auto result = back_up_with(behaviour, files, std::make_shared<Record>());
    CHECK(result.summary.cluster == "production");
}

TEST_CASE("a repository that the node had and that is gone is not begun anew, unless on purpose") {
    MemoryFileSystem files;
    const auto record = std::make_shared<Record>();
    back_up_with(well_behaved(), files, record);
    auto behaviour = well_behaved();
    behaviour.repository_id = record->remembered;
    CHECK(record->remembered == Repository::open(files, directory).id());
    back_up_with(behaviour, files, std::make_shared<Record>());
    CHECK(count_whole_backups(files) == 2);

    // The disk is not mounted; or there is what was written below its mount point once.
    MemoryFileSystem empty;
    MemoryFileSystem other;
    back_up_with(well_behaved(), other, std::make_shared<Record>());
    for (auto* disk : {&empty, &other}) {
        const auto failed = std::make_shared<Record>();
        CHECK_THROWS_WITH(back_up_with(behaviour, *disk, failed),
                          Catch::Contains("rabbit@double in " + std::string(directory)) &&
                              Catch::Contains("is missing"));
        CHECK(failed->outcome == "failed");
    }
    CHECK_FALSE(empty.status(directory));
    CHECK(count_whole_backups(other) == 1);

    const auto again = std::make_shared<Record>();
    Broker broker(std::make_unique<PluginDouble>(behaviour, again));
    back_up(broker, empty, {.repository = directory, .new_repository = true}, {});
    CHECK(again->remembered == Repository::open(empty, directory).id());
}

TEST_CASE("a backup holds what the plugin said") {
    MemoryFileSystem files;
    const auto record = std::make_shared<Record>();
    const auto result = back_up_with(well_behaved(), files, record);

    CHECK(record->outcome == "done");
    CHECK(record->operations ==
          std::vector<std::string>{"job_begin", "describe", "statistics_stream", "flow_stream",
                                   "census_stream", "checkpoint_begin", "stop", "census_stream",
                                   "checkpoint_stream", "checkpoint_end", "remember_repository",
                                   "job_end"});
    REQUIRE(result.warnings.size() == 1);
    CHECK_THAT(result.warnings[0],
               Catch::Contains("advanced.config") && Catch::Contains("permission denied"));

    const auto repository = Repository::open(files, directory);
    auto manifest = repository.read_manifest(result.id);
    CHECK(manifest.summary() == result.summary);
    CHECK(manifest.summary().node == "rabbit@double");
    CHECK(
        manifest.summary().counts ==
        Counts{.vhosts = 2, .users = 1, .queues = 0, .exchanges = 0, .bindings = 0, .policies = 0});
    CHECK(manifest.summary().metadata.items == 7);
    CHECK(manifest.summary().metadata.skipped.size() == 1);
    std::vector<std::string> paths;
    while (const auto file = manifest.next_file()) {
        paths.push_back(file->path);
    }
    CHECK(paths == std::vector<std::string>{
                       "configuration/rabbitmq.conf", "data", "data/LATEST.LOG", "data/empty",
                       "data/msg_stores", "data/msg_stores/vhosts", "data/msg_stores/vhosts/1",
                       "data/msg_stores/vhosts/1/msg_store_persistent",
                       "data/msg_stores/vhosts/1/msg_store_persistent/0.rdq", "data/quorum",
                       "data/quorum/rabbit@double", "data/quorum/rabbit@double/00000001.wal",
                       "metadata/snapshot", "statistics/queues"});
    CHECK(count_whole_backups(files) == 1);
}

TEST_CASE("a backup builds upon the newest one of its node") {
    // A file that was just written is never taken for unchanged.
    const auto path =
        (sample_directory() / "msg_stores/vhosts/1/msg_store_persistent/0.rdq").string();
    harness::wait_for("files that are old enough",
                      [&] { return wall_clock_ns() - status_of(path)->ctime_ns > 2'100'000'000; });
    MemoryFileSystem files;
    const auto record = std::make_shared<Record>();
    const auto first = back_up_with(well_behaved(), files, record);
    REQUIRE(record->published);
    const auto repository = Repository::open(files, directory);
    CHECK(*record->published ==
          KnownBackup{first.id, repository.read_manifest(first.id).digest().hex()});

    const auto check = [&](const std::string& name, const std::string& log, bool full) {
        INFO(name);
        auto behaviour = well_behaved();
        behaviour.published = {{"another", "digest"}};
        if (name == "known") {
            behaviour.published.push_back(*record->published);
        }
        Broker broker(std::make_unique<PluginDouble>(behaviour, record));
        const auto next = back_up(broker, files, {.repository = directory, .full = full}, {});
        std::string all;
        for (const auto& event : next.summary.log) {
            all += event.text + "\n";
        }
        CHECK_THAT(all, Catch::Contains(log));
        const auto stored =
            repository.find_file(next.id, "data/msg_stores/vhosts/1/msg_store_persistent/0.rdq");
        REQUIRE(stored.extents.size() == 1);
        CHECK(stored.extents[0].pack.text().starts_with(full ? next.id : first.id));
        CHECK(verify_backup(repository, next.id).whole());
    };
    check("known", "2 files are unchanged", false);
    check("unknown", "0 files are unchanged", false);
    check("known", "pass 1: 4 files", true);
}

TEST_CASE("each file has one turn a day, however often backups are made") {
    const Timestamp begin = now();
    for (const auto interval : {std::chrono::minutes(1), std::chrono::minutes(7 * 60 + 1)}) {
        for (int file = 0; file < 50; ++file) {
            const std::string path = "data/" + std::to_string(file);
            int turns = 0;
            for (Timestamp from = begin; from < begin + std::chrono::hours(24 * 4);
                 from += interval) {
                const Timestamp to =
                    std::min<Timestamp>(from + interval, begin + std::chrono::hours(24 * 4));
                turns += ScrubSchedule(from, to).includes(path) ? 1 : 0;
            }
            CHECK(turns == 4);
        }
    }
    CHECK(ScrubSchedule(begin, begin + std::chrono::hours(24)).includes("any"));
    CHECK_FALSE(ScrubSchedule(begin, begin - std::chrono::hours(1)).includes("any"));
}

TEST_CASE("what is hardly used, or very old, is stored anew") {
    MemoryFileSystem files;
    const auto repository = Repository::open_or_create(files, directory);
    const Lock lock(files, repository.directory(), "create");
    const auto make = [&](Timestamp started, const std::string& path, std::uint64_t unused,
                          std::vector<FileEntry> entries) {
        BackupWriter writer(repository, lock, started);
        if (unused > 0) {
            writer.store(std::string(unused, 'u'));
        }
        auto file = writer.add_file(path, "data");
        file.append(std::string(1000, 'x'));
        file.close();
        for (auto& entry : entries) {
            writer.add_entry(std::move(entry));
        }
        auto summary = repository_test::sample_summary();
        summary.node = "rabbit@a";
        return writer.publish(summary, started), writer.id();
    };
    const auto is_used = [&](Timestamp started, const std::string& path) {
        const ParentBackup parent_backup(repository, collect_garbage(repository, lock), "rabbit@a",
                                         started);
        return parent_backup.backup()->find(path)->extents.at(0).digest != Digest{};
    };
    const Timestamp begin = now();
    const auto hour = std::chrono::hours(1);
    make(begin, "data/little", 20'000, {});
    CHECK(is_used(begin + std::chrono::minutes(59), "data/little"));
    CHECK_FALSE(is_used(begin + 2 * hour, "data/little"));
    CHECK_FALSE(
        ParentBackup(repository, collect_garbage(repository, lock), "rabbit@b", begin).backup());

    const auto old = make(begin + hour, "data/much", 5'000, {});
    CHECK(is_used(begin + 100 * hour, "data/much"));
    // Within a day after the thirtieth.
    make(begin + 24 * 30 * hour, "data/new", 0, {repository.find_file(old, "data/much")});
    CHECK(is_used(begin + 24 * 30 * hour, "data/much"));
    CHECK_FALSE(is_used(begin + 24 * 31 * hour + 2 * hour, "data/much"));
    CHECK(is_used(begin + 24 * 31 * hour + 2 * hour, "data/new"));

    record_check(repository, repository.list().back(), CheckKind::verified,
                 {.when = begin, .findings = 1, .program = "0", .rabbitmq_version = ""}, {});
    CHECK_FALSE(
        ParentBackup(repository, collect_garbage(repository, lock), "rabbit@a", begin).backup());
}

TEST_CASE("what was found damaged is not built upon, and gets its bytes back from the node") {
    MemoryFileSystem files;
    const auto first = back_up_with(well_behaved(), files, std::make_shared<Record>());
    const auto second = back_up_with(well_behaved(), files, std::make_shared<Record>());
    const auto repository = Repository::open(files, directory);
    const std::string path = "data/msg_stores/vhosts/1/msg_store_persistent/0.rdq";
    // They share the file, and nothing else is where its bytes are.
    const auto extent = repository.find_file(second.id, path).extents.at(0);
    REQUIRE(repository.find_file(first.id, path).extents.at(0) == extent);
    files.content(repository.pack_path(extent.pack.text())).at(extent.offset) ^= 1;
    const auto report = verify_backup(repository, second.id);
    REQUIRE(report.findings.size() == 1);
    CHECK(report.findings[0].name == path);
    // With a backup each minute, the one that was verified is seldom still the newest.
    const bool in_newest = GENERATE(true, false);
    CHECK(verify_and_record({repository}, in_newest ? second.id : first.id).findings.size() == 1);

    const auto third = back_up_with(well_behaved(), files, std::make_shared<Record>());
    CHECK(repository.find_file(third.id, path).extents.at(0).pack.text().starts_with(third.id));
    CHECK_THAT(third.warnings.back(), Catch::Contains("(extents repaired: 1, still corrupt: 0)"));
    for (const auto& id : {first.id, second.id, third.id}) {
        CHECK(verify_backup(repository, id).whole());
    }
    const auto fourth = back_up_with(well_behaved(), files, std::make_shared<Record>());
    CHECK(repository.find_file(fourth.id, path).extents ==
          repository.find_file(third.id, path).extents);
}

TEST_CASE("any single failing call of the file system ends in one error and no backup") {
    const bool first_backup = GENERATE(true, false);
    const unsigned error_index = GENERATE(0U, 1U, 2U);
    const int error_number = std::vector<int>{ENOSPC, EIO, EACCES}.at(error_index);
    const bool lasting = GENERATE(false, true);
    MemoryFileSystem prepared;
    if (!first_backup) {
        back_up_with(well_behaved(), prepared, std::make_shared<Record>());
    }
    bool struck = true;
    // In a sample the six faults take turns, so that each call still fails once.
    const unsigned stride = sampling::stride(6);
    const unsigned offset = sampling::offset(6) + error_index + (lasting ? 3U : 0U);
    for (std::uint64_t at = 1 + offset % stride; struck; at += stride) {
        CAPTURE(at, error_number);
        MemoryFileSystem disk(prepared);
        const std::size_t before = first_backup ? 0 : 1;
        FaultyFileSystem files(disk, {at, error_number, lasting});
        const auto record = std::make_shared<Record>();
        bool done = false;
        try {
            back_up_with(well_behaved(), files, record);
            done = true;
        } catch (const Error& error) {
            CHECK(error.code() == ErrorCode::failed);
            CHECK_FALSE(std::string(error.what()).empty());
            CHECK_FALSE(error.hint().empty());
        }
        struck = files.struck();
        REQUIRE(record->outcome == (done ? "done" : "failed"));
        const auto after = count_whole_backups(disk);
        if (done) {
            REQUIRE(after == before + 1);
        } else if (after != before) {
            // Published, and then the disk took no call any more, the one that removes it included.
            REQUIRE(lasting);
            REQUIRE(after == before + 1);
        }
        next_backup_works(disk);
    }
}

TEST_CASE("a connection that closes at any message leaves no backup") {
    const auto whole = std::make_shared<Record>();
    MemoryFileSystem unharmed;
    back_up_with(well_behaved(), unharmed, whole);
    // The last messages are pin_repository and job_end: the backup is published by then.
    for (std::uint64_t at = 1; at < whole->received - 1; ++at) {
        INFO("message " << at);
        MemoryFileSystem files;
        auto behaviour = well_behaved();
        behaviour.close_after = at;
        CHECK_THROWS_AS(back_up_with(behaviour, files, std::make_shared<Record>()), Error);
        REQUIRE(count_whole_backups(files) == 0);
        next_backup_works(files);
    }
}

TEST_CASE("a connection that closes at the last message leaves the backup, with a warning") {
    const auto whole = std::make_shared<Record>();
    MemoryFileSystem unharmed;
    back_up_with(well_behaved(), unharmed, whole);

    MemoryFileSystem files;
    auto behaviour = well_behaved();
    behaviour.close_after = whole->received;
    const auto result = back_up_with(behaviour, files, std::make_shared<Record>());
    CHECK(result.warnings.size() == 2);
    CHECK(count_whole_backups(files) == 1);
}

TEST_CASE("an interrupt at any message leaves no backup and is told as cancelled") {
    const auto whole = std::make_shared<Record>();
    MemoryFileSystem unharmed;
    back_up_with(well_behaved(), unharmed, whole);
    std::size_t cancelled = 0;
    for (std::uint64_t at = 2; at < whole->received; ++at) {
        INFO("message " << at);
        MemoryFileSystem files;
        const auto record = std::make_shared<Record>();
        bool interrupted = false;
        auto behaviour = well_behaved();
        behaviour.at_message = at;
        behaviour.then = [&] { interrupted = true; };
        const auto interrupt = [&] {
            if (interrupted) {
                throw Error(ErrorCode::interrupted, "interrupted");
            }
        };
        try {
            back_up_with(behaviour, files, record, interrupt);
            // Too late: nothing asked between the message and the publication.
            REQUIRE(count_whole_backups(files) == 1);
            continue;
        } catch (const Error& error) {
            CHECK(error.code() == ErrorCode::interrupted);
        }
        ++cancelled;
        if (!record->outcome.empty()) {
            CHECK(record->outcome == "cancelled");
        }
        REQUIRE(count_whole_backups(files) == 0);
        next_backup_works(files);
    }
    CHECK(cancelled >= 10);
}

TEST_CASE("an error of the plugin at any operation is the error of the backup") {
    for (const std::string operation :
         {"job_begin", "describe", "checkpoint_begin", "stop", "checkpoint_stream",
          "checkpoint_end", "statistics_stream", "census_stream"}) {
        INFO(operation);
        MemoryFileSystem files;
        auto behaviour = well_behaved();
        behaviour.refuse = operation;
        behaviour.refuse_code = "busy";
        try {
            back_up_with(behaviour, files, std::make_shared<Record>());
            FAIL("no error");
        } catch (const Error& error) {
            CHECK(error.code() == ErrorCode::failed);
            CHECK_THAT(error.what(), Catch::Contains("the double refuses"));
            CHECK(error.hint() == "Ask it nicely.");
        }
        CHECK(count_whole_backups(files) == 0);
        next_backup_works(files);
    }
}

TEST_CASE("a stream that is not what the protocol says leaves no backup") {
    MemoryFileSystem files;
    auto behaviour = well_behaved();
    SECTION("aborted") {
        behaviour.abort_stream = true;
    }
    SECTION("another number of items") {
        behaviour.items = 6;
    }
    SECTION("a payload that is no term") {
        behaviour.payloads.push_back("\x83l\x7f");
    }
    SECTION("an empty payload") {
        behaviour.payloads.emplace_back();
    }
    SECTION("a payload that is no list") {
        behaviour.payloads.push_back(
            "\x83"
            "a\x01");
    }
    SECTION("a payload with bytes after its term") {
        behaviour.payloads.push_back(behaviour.payloads.back() + "j");
    }
    SECTION("an item that is neither record nor deletion") {
        behaviour.payloads.push_back(payload_of({erlang::integer(5)}));
    }
    const auto record = std::make_shared<Record>();
    try {
        back_up_with(behaviour, files, record);
        FAIL("no error");
    } catch (const Error& error) {
        CHECK(error.code() == ErrorCode::failed);
    }
    CHECK(record->outcome == "failed");
    // The plugin need not find out by itself that nobody reads the checkpoint any more.
    REQUIRE(record->operations.size() >= 2);
    CHECK(record->operations.end()[-2] == "checkpoint_end");
    CHECK(record->operations.end()[-1] == "job_end");
    CHECK(count_whole_backups(files) == 0);
    next_backup_works(files);
}

TEST_CASE("a job that the plugin ordered ends, even if it did not begin") {
    MemoryFileSystem files;
    const auto record = std::make_shared<Record>();
    auto behaviour = well_behaved();
    bool cancelled = false;
    SECTION("refused") {
        behaviour.refuse = "job_begin";
    }
    SECTION("cancelled before the answer") {
        behaviour.at_message = 2;
        behaviour.then = [&] { cancelled = true; };
    }
    Broker broker(std::make_unique<PluginDouble>(behaviour, record), [&] {
        if (cancelled) {
            throw Error(ErrorCode::interrupted, "cancelled");
        }
    });
    CHECK_THROWS_AS(back_up(broker, files, {.repository = directory, .job = 7}, {}), Error);
    CHECK(record->outcome == (cancelled ? "cancelled" : "failed"));
    CHECK(count_whole_backups(files) == 0);
}

TEST_CASE("times that a repository cannot write down are no times of a backup") {
    MemoryFileSystem files;
    auto behaviour = well_behaved();
    SECTION("an instant beyond the year 9999") {
        behaviour.instant = erlang::integer(253'402'300'800'000'000);
        CHECK_THROWS_AS(back_up_with(behaviour, files, std::make_shared<Record>()), Error);
        CHECK(count_whole_backups(files) == 0);
    }
    SECTION("a file changed before 1970") {
        behaviour.mtime = erlang::Term(std::int64_t{-1});
        back_up_with(behaviour, files, std::make_shared<Record>());
        CHECK(count_whole_backups(files) == 1);
    }
    SECTION("a file changed beyond all years") {
        behaviour.mtime = erlang::integer(9'000'000'000'000'000'000);
        back_up_with(behaviour, files, std::make_shared<Record>());
        CHECK(count_whole_backups(files) == 1);
    }
}

TEST_CASE("a configuration file with a name that is not UTF-8 is a warning") {
    MemoryFileSystem files;
    auto behaviour = well_behaved();
    behaviour.role = "conf.d/\xff.conf";
    const auto result = back_up_with(behaviour, files, std::make_shared<Record>());
    CHECK(result.warnings.size() == 2);
    CHECK(count_whole_backups(files) == 1);
}

TEST_CASE("what fails without being an Error ends the job too") {
    MemoryFileSystem files;
    const auto record = std::make_shared<Record>();
    auto behaviour = well_behaved();
    behaviour.at_message = 5;
    behaviour.then = [] { throw std::bad_alloc(); };
    CHECK_THROWS_AS(back_up_with(behaviour, files, record), Error);
    CHECK(record->outcome == "failed");
    CHECK(count_whole_backups(files) == 0);
}

TEST_CASE("a plugin of another release is refused with both versions") {
    MemoryFileSystem files;
    auto behaviour = well_behaved();
    behaviour.version = erlang::list({erlang::integer(9), erlang::integer(8)});
    behaviour.plugin_version = "9.8";
    try {
        back_up_with(behaviour, files, std::make_shared<Record>());
        FAIL("no error");
    } catch (const Error& error) {
        CHECK(error.code() == ErrorCode::unreachable);
        CHECK_THAT(error.what(), Catch::Contains("version 9.8 of the plugin") &&
                                     Catch::Contains(std::string(program_version)));
        CHECK_FALSE(error.hint().empty());
    }
}

TEST_CASE("a backup of a locked repository says so to the plugin and to the operator") {
    MemoryFileSystem files;
    back_up_with(well_behaved(), files, std::make_shared<Record>());
    const Lock lock(files, Repository::open(files, directory).directory(), "delete");
    const auto record = std::make_shared<Record>();
    try {
        back_up_with(well_behaved(), files, record);
        FAIL("no error");
    } catch (const Error& error) {
        CHECK(error.code() == ErrorCode::locked);
    }
    CHECK(record->outcome == "failed");
}

}  // namespace backup_cases
