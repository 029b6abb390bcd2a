// A repository on a real server that is full or slow, and from a machine whose clock is wrong.
#include "sidecar/storage/object/object_file_system.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/skip.hpp"
#include "tests/repository/sample.hpp"

#include <sched.h>
#include <sys/mount.h>
#include <catch2/catch.hpp>

#include <atomic>
#include <csignal>
#include <thread>

namespace server_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace std::chrono_literals;
using Catch::Contains;

std::atomic<std::chrono::minutes> clock_ahead{0min};

// The linker puts this in the place of std::chrono::system_clock::now().
extern "C" std::chrono::system_clock::time_point __wrap__ZNSt6chrono3_V212system_clock3nowEv() {
    timespec time{};
    ::clock_gettime(CLOCK_REALTIME, &time);
    return std::chrono::system_clock::time_point(std::chrono::seconds(time.tv_sec) +
                                                 std::chrono::nanoseconds(time.tv_nsec) +
                                                 clock_ahead.load());
}

// A file system that only this process and its children see.
class SmallDisk {
public:
    SmallDisk() {
        REQUIRE(::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0);
        REQUIRE(::mount("none", path().c_str(), "tmpfs", 0, "size=1g") == 0);
    }
    ~SmallDisk() { ::umount2(path().c_str(), MNT_DETACH); }

    const Path& path() const { return place_.path(); }
    void leave_free(std::uint64_t bytes) const {
        const auto space = std::filesystem::space(path());
        const auto size = "size=" + std::to_string(space.capacity - space.free + bytes);
        REQUIRE(::mount("none", path().c_str(), "tmpfs", MS_REMOUNT, size.c_str()) == 0);
    }

private:
    harness::TempDir place_;
};

const Path root = "s3://backups/nights";

ObjectFileSystem connect(std::chrono::seconds patience = 2min) {
    S3Place place = s3_place_from_environment(root.string());
    place.patience = patience;
    return ObjectFileSystem(open_s3_store(place), root);
}

// Of several parts.
void back_up(std::chrono::seconds patience = 2min) {
    auto files = connect(patience);
    const auto repository = Repository::open_or_create(files, root);
    const Lock lock(files, root, "create");
    BackupWriter writer(repository, lock);
    auto file = writer.add_file("data/large", "data");
    file.append(sample_bytes(30'000'000));
    file.close();
    writer.publish(sample_summary());
}

void require_whole(std::size_t backups) {
    auto files = connect();
    const auto repository = Repository::open(files, root);
    REQUIRE(repository.list().size() == backups);
    for (const auto& id : repository.list()) {
        REQUIRE(verify_backup(repository, id).whole());
    }
}

TEST_CASE("a slow store is waited for; a full one and a wrong clock end in one clear error") {
    if (::unshare(CLONE_NEWNS) != 0) {
        harness::skip("only root may mount a small file system");
    }
    harness::S3Server::skip_unless_installed();
    const SmallDisk disk;
    harness::S3Server server(disk.path());
    server.select();
    back_up();
    {
        const std::jthread brake([&](std::stop_token stop) {
            while (!stop.stop_requested()) {
                server.signal(SIGSTOP);
                std::this_thread::sleep_for(190ms);
                server.signal(SIGCONT);
                std::this_thread::sleep_for(10ms);
            }
        });
        back_up();
    }
    require_whole(2);

    clock_ahead = 20min;
    CHECK_THROWS_WITH(back_up(), Contains("the system clock is 20 minutes ahead"));
    clock_ahead = -20min;
    CHECK_THROWS_WITH(back_up(), Contains("the system clock is 20 minutes behind"));
    clock_ahead = 0min;

    disk.leave_free(12'000'000);
    const Error full = error_of([] { back_up(5s); });
    CHECK_THAT(full.what(), Contains("cannot write s3://backups/nights/packs/"));
    CHECK_THAT(full.hint(), Contains("space"));
    require_whole(2);
    disk.leave_free(1'000'000'000);
    back_up();
    require_whole(3);
}

}  // namespace server_cases
