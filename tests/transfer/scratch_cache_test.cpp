// Interleaved queues cost one read of the backup, and scratch space harms neither them nor a node.
#include "sidecar/storage/scratch_cache.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/contents/backup_directory.hpp"
#include "sidecar/rabbitmq/queue/classic_store_scan.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <sys/resource.h>

#include <fstream>

namespace scratch_cache_cases {
namespace {

using namespace hot_backup;
namespace fs = std::filesystem;

constexpr std::uint64_t mib = std::uint64_t{1} << 20;
constexpr std::uint64_t extent_size = mib + 77;
constexpr std::uint64_t store_size = 32 * extent_size;
constexpr std::uint64_t message_size = 50'001;
constexpr std::uint64_t queues = 6;
constexpr const char* limit_variable = "RABBITMQ_HOT_BACKUP_SCRATCH_LIMIT";

std::uint64_t bytes_read_by_process() {
    std::string name;
    std::uint64_t bytes = 0;
    std::ifstream("/proc/self/io") >> name >> bytes;
    return bytes;
}

// A backup of one file, which is twice the size of the extent cache.
struct SharedStore {
    harness::TempDir directory;
    Repository repository = Repository::open_or_create(posix_file_system(), directory / "r");
    DataFile file{"store/0.rdq", store_size};
    std::string content;
    std::string id;

    SharedStore() {
        while (content.size() < store_size) {
            content += "plaintext " + std::to_string(content.size()) + std::string(500, '.');
        }
        content.resize(store_size);
        const Lock lock(posix_file_system(), repository.directory(), "create");
        BackupWriter writer(repository, lock, now(), {.compression = Compression::zstd});
        std::vector<Extent> extents;
        for (std::uint64_t at = 0; at < store_size; at += extent_size) {
            extents.push_back(writer.store(content.substr(at, extent_size)));
        }
        writer.add_entry({"data/" + file.path, "data", store_size, {}, extents, {}});
        Summary summary;
        summary.node = "n";
        writer.publish(summary);
        id = writer.id();
    }
};

// The scratch file is in /var/tmp, because the tests' temporary directory may be in memory.
struct Reader : SharedStore {
    const std::string disk = "/var/tmp";
    std::uint64_t fetched = 0;
    std::uint64_t polls = 0;
    BackupDirectory data{repository, id, [this](std::uint64_t bytes) {
                             fetched += bytes;
                             ++polls;
                         }};

    std::vector<std::string> notices;

    Reader() {
        disk_guard().protect({});
        keep_scratch_in(disk);
    }
    ~Reader() {
        ::unsetenv(limit_variable);
        scratch_cache().configure({});
        disk_guard().protect({});
    }

    void keep_scratch_in(const std::string& place) {
        scratch_cache().configure({ScratchUse::at_once, place},
                                  [this](const std::string& text) { notices.push_back(text); });
    }

    static void add_local_node(const std::string& name, const std::optional<NodeLimits>& limits) {
        disk_guard().inquire_by(
            [=](const std::string& asked) { return asked == name ? limits : std::nullopt; },
            [=] { return std::vector{name}; });
    }

    void read_queue(BackupDirectory& from, std::uint64_t queue) const {
        for (auto at = queue * message_size; at < store_size; at += queues * message_size) {
            REQUIRE((from.read(file, at, message_size) == content.substr(at, message_size)));
        }
    }

    void read_all_queues() {
        for (std::uint64_t queue = 0; queue < queues; ++queue) {
            read_queue(data, queue);
        }
    }

    void leave_no_room() const {
        disk_guard().protect({posix_file_system().space(disk).total - 1, 0, {disk}});
    }

    // The descriptor of this process's unnamed file on that disk.
    std::optional<fs::path> scratch_file() const {
        for (const auto& descriptor : fs::directory_iterator("/proc/self/fd")) {
            std::error_code closed;
            const auto target = fs::read_symlink(descriptor, closed);
            if (target.parent_path() == disk && target.string().ends_with(" (deleted)")) {
                return descriptor.path();
            }
        }
        return std::nullopt;
    }
};

}  // namespace

TEST_CASE_METHOD(Reader, "scratch: interleaved queues read the backup and the scratch file once") {
    const auto before = bytes_read_by_process();
    read_all_queues();
    CHECK(fetched <= store_size * 12 / 10);
    CHECK(bytes_read_by_process() - before <= store_size * 12 / 10);
    CHECK_FALSE(data.rereads());
    CHECK(notices.empty());

    BackupDirectory reopened(repository, id, [](std::uint64_t bytes) { CHECK(bytes == 0); });
    CHECK((reopened.read(file, 0, store_size) == content));
    for (std::uint64_t at = 0; at < 3 * extent_size; at += 999) {
        REQUIRE((reopened.read(file, at, 999) == content.substr(at, 999)));
    }

    polls = 0;
    read_all_queues();
    CHECK(polls > 0);
}

TEST_CASE_METHOD(Reader, "scratch: the file has no name and no plaintext, and can be cleared") {
    read_all_queues();
    const auto stored = harness::read_file(scratch_file().value());
    CHECK(stored.size() > store_size);
    CHECK(stored.find("plaintext") == std::string::npos);
    scratch_cache().clear();
    CHECK_FALSE(scratch_file());
    read_all_queues();
}

TEST_CASE_METHOD(Reader, "scratch: a command that counts stores only what it keeps rereading") {
    scratch_cache().configure({ScratchUse::after_rereading, disk});
    read_queue(data, 0);
    read_queue(data, 0);
    CHECK_FALSE(scratch_file());
    read_all_queues();
    CHECK(fetched == 3 * store_size);
}

TEST_CASE_METHOD(Reader, "scratch: a corrupt file is dropped, and the backup is read instead") {
    read_all_queues();
    const auto path = scratch_file().value();
    auto stored = harness::read_file(path);
    SECTION("a flipped bit") {
        stored[5 * mib] ^= 1;
    }
    SECTION("a page in the place of another") {
        constexpr auto page = ScratchFile::page_size + AuthenticatedCipher::tag_size;
        stored.replace(0, page, stored.substr(page, page));
    }
    SECTION("a truncation") {
        stored.resize(5 * mib);
    }
    std::ofstream(path) << stored;
    read_all_queues();
    CHECK_FALSE(scratch_file());
    CHECK_THAT(scratch_cache().obstacle(), Catch::Contains("read a scratch file"));
}

TEST_CASE_METHOD(Reader, "scratch: without room, queues are read in batches") {
    std::string obstacle;
    SECTION("within a node's reserve") {
        leave_no_room();
        obstacle = "not enough free space";
    }
    SECTION("within the reserve of a node that the command does not name") {
        add_local_node("other", NodeLimits{posix_file_system().space(disk).total - 1, 0, {disk}});
        obstacle = "not enough free space";
    }
    SECTION("beside a node that does not answer") {
        add_local_node("silent", std::nullopt);
        obstacle = "local node silent is unknown";
    }
    SECTION("with a limit of 0") {
        ::setenv(limit_variable, "0", 1);
        obstacle = limit_variable;
    }
    SECTION("in memory") {
        keep_scratch_in("/dev/shm");
        obstacle = "is in memory";
    }
    SECTION("without the directory") {
        obstacle = directory / "absent";
        keep_scratch_in(obstacle);
    }
    read_all_queues();
    CHECK_FALSE(scratch_file());
    CHECK(data.rereads());
    REQUIRE(notices.size() == 1);
    CHECK_THAT(notices[0], Catch::Contains(obstacle));
}

TEST_CASE_METHOD(Reader, "scratch: a limit keeps the part that fits, also beside a silent node") {
    add_local_node("silent", std::nullopt);
    ::setenv(limit_variable, "24MiB", 1);
    read_all_queues();
    CHECK(fs::file_size(scratch_file().value()) <= 24 * mib);
    CHECK(fetched < 2 * store_size);

    ::setenv(limit_variable, "plenty", 1);
    CHECK_THROWS_WITH(scratch_cache().configure({ScratchUse::at_once, disk}),
                      Catch::Contains("invalid size"));
}

TEST_CASE_METHOD(Reader, "scratch: a failed write is only a cache miss") {
    rlimit usual{};
    REQUIRE(::getrlimit(RLIMIT_FSIZE, &usual) == 0);
    const rlimit lowered{20 * mib, usual.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_FSIZE, &lowered) == 0);
    CHECK_NOTHROW(read_all_queues());
    REQUIRE(::setrlimit(RLIMIT_FSIZE, &usual) == 0);
    CHECK_FALSE(scratch_file());
    CHECK_THAT(scratch_cache().obstacle(), Catch::Contains("write a scratch file"));
}

TEST_CASE("scratch: a read waits for the writes that are under way") {
    ScratchFile file("/var/tmp");
    std::vector<std::pair<ScratchFile::Entry, std::string>> stored;
    std::string pages;
    for (const std::uint64_t size : {6 * mib + 1, mib / 4, std::uint64_t{1}, mib + 77, 5 * mib}) {
        std::string content;
        while (content.size() < size) {
            content += std::to_string(file.size() + content.size()) + ' ';
        }
        content.resize(size);
        const auto entry = file.append(content);
        stored.emplace_back(entry, content);
        const auto start = file.read(entry, {size - 1, 1}, pages);
        CHECK(pages == content.substr(start));
    }
    for (const auto& [entry, content] : stored) {
        file.read(entry, {0, content.size()}, pages);
        CHECK((pages == content));
    }
    file.append(stored[0].second);  // the file may be closed at any time
}

TEST_CASE_METHOD(Reader, "scratch: the space is freed when it is needed") {
    read_queue(data, 0);
    REQUIRE(scratch_file());
    SECTION("by a node, while the reader is idle") {
        leave_no_room();
        harness::wait_for("the scratch file to be freed", [&] { return !scratch_file(); });
    }
    SECTION("by another writer of this process") {
        CHECK(disk_guard().shortage(posix_file_system(), disk, UINT64_MAX));
        CHECK_FALSE(scratch_file());
    }
    read_all_queues();
}

TEST_CASE("scratch: a TMPDIR in memory is skipped") {
    const auto usual = environment_value("TMPDIR");
    ::setenv("TMPDIR", "/dev/shm", 1);
    CHECK(default_scratch_parent() == "/dev/shm");
    CHECK(scratch_directory_on_disk(std::nullopt) == "/var/tmp");
    if (usual) {
        ::setenv("TMPDIR", usual->c_str(), 1);
    } else {
        ::unsetenv("TMPDIR");
    }
}

TEST_CASE_METHOD(Reader, "the bytes after a shared store's last message are scanned once") {
    scratch_cache().configure({});
    for (int queue = 0; queue < 2; ++queue) {
        scan_shared_store(data, "store", [](const DataFile&, auto) { return true; });
        CHECK(fetched == store_size);
    }
}

TEST_CASE_METHOD(Reader, "an idle directory frees its extents, but not its last result") {
    scratch_cache().configure({});
    data.read(file, 0, 20);
    const auto last = data.read(file, extent_size, 20);
    BackupDirectory busy(repository, id, [](std::uint64_t) {});
    read_queue(busy, 0);
    read_queue(busy, 1);
    CHECK(last == content.substr(extent_size, 20));
    CHECK(data.read(file, 0, 20) == content.substr(0, 20));
    CHECK(fetched == 3 * extent_size);
}

}  // namespace scratch_cache_cases
