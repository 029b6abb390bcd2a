// Appends that keep the lock of a bucket between rounds, and everybody else who wants it.
#include "sidecar/repository/copy/destination_lease.hpp"

#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/changing_node.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

#include <atomic>

namespace destination_lease_cases {
namespace {

using namespace hot_backup;
using namespace repository_test;
using namespace storage_test;
using namespace std::chrono_literals;

const Path root = "s3://bucket/place";

struct Bucket {
    // As another process does. Returns false if the repository is locked.
    bool with_lock(const std::function<void(const Repository&, const Lock&)>& work) const try {
        ObjectFileSystem files(std::make_unique<MemoryStore>(contents), root);
        const auto repository = Repository::open_or_create(files, root);
        work(repository, Lock(files, root, "prune"));
        return true;
    } catch (const Error& error) {
        REQUIRE(error.code() == ErrorCode::locked);
        return false;
    }
    bool can_lock() const {
        return with_lock([](const auto&, const auto&) {});
    }
    void pass(std::chrono::milliseconds time) {
        contents->pass(time);
        own_time += time.count();
    }
    // Returns the number of backups.
    std::size_t require_whole() const {
        ObjectFileSystem files(std::make_unique<MemoryStore>(contents), root);
        const auto repository = Repository::open(files, root);
        for (const auto& id : repository.list()) {
            REQUIRE(verify_backup(repository, id).whole());
        }
        return repository.list().size();
    }

    std::shared_ptr<Contents> contents = std::make_shared<Contents>();
    std::atomic<std::int64_t> own_time = 1'000'000;  // of all machines, in milliseconds
};

// Its first backup is copied.
class Appending {
public:
    // Its IDs are `offset` after the full seconds.
    Appending(Bucket& bucket, std::string group, std::chrono::milliseconds offset = 0ms)
        : bucket_(bucket), group_(std::move(group)), time_(sample_time() + offset) {
        parent_ = back_up();
        REQUIRE(copy(parent_));
    }

    std::string back_up() {
        node_.put("data/new", to_text(time_));
        return node_.back_up(source_, time_ += 1s, false);
    }
    bool copy(const std::string& id) {
        return bucket_.with_lock([&](const Repository& target, const Lock& lock) {
            BackupCopy copy(source_, target, lock);
            copy.add(id);
            copy.finish();
        });
    }
    // Throws Error locked.
    bool append() {
        const auto id = back_up();
        const auto open = [&] {
            return std::make_shared<Repository>(Repository::open(files_, root));
        };
        const auto lock = [&](const Repository&, const LockShare& share) {
            return std::make_unique<Lock>(files_, root, "copy", this_process(), "", share);
        };
        const auto pending = backups_after(source_, parent_, id);
        const bool is_appended =
            lease.append(source_, {root, group_, parent_, pending, open, lock});
        parent_ = is_appended ? id : parent_;
        return is_appended;
    }
    // Renewals run in real time, so a test ends before the first.
    void append_after(std::chrono::milliseconds time) {
        bucket_.pass(time);
        REQUIRE(append());
    }

    std::function<void()> before_request = [] {};

private:
    Bucket& bucket_;
    const std::string group_;
    Timestamp time_;
    std::mt19937 random_{1};
    ChangingNode node_{"rabbit@a", random_};
    MemoryFileSystem disk_;
    Repository source_ = Repository::open_or_create(disk_, "/r");
    std::string parent_;
    DestinationLease::Clock clock_ = [this] { return std::chrono::milliseconds(bucket_.own_time); };
    ObjectFileSystem files_{
        std::make_unique<MemoryStore>(bucket_.contents, [this] { before_request(); }), root,
        StoreLockTimes{.clock = clock_}};

public:
    DestinationLease lease{clock_};
};

}  // namespace

TEST_CASE("an append under the lease only uploads, and checks its claim before and afterwards") {
    Bucket bucket;
    Appending node(bucket, "group");
    node.append_after(2s);
    node.append_after(2s);
    auto& requests = bucket.contents->requests;
    requests.clear();
    node.append_after(2s);
    CAPTURE(requests);
    REQUIRE(requests.size() > 3);
    CHECK(requests.front().starts_with("HEAD lock.claims/"));
    CHECK(requests.back() == "LIST lock.claims/");
    for (const auto& request : std::span(requests).subspan(1, requests.size() - 2)) {
        CHECK_THAT(request, Catch::StartsWith("PUT packs/") || Catch::StartsWith("PUT manifests/"));
    }
    CHECK(bucket.require_whole() == 4);
}

TEST_CASE("a writer that asks gets the lock after the next append, and has a minute to take it") {
    Bucket bucket;
    Appending node(bucket, "group");
    node.append_after(2s);
    CHECK_FALSE(bucket.can_lock());
    CHECK_FALSE(bucket.can_lock());
    for (int round = 0; round < 6; ++round) {
        node.append_after(10s);
        CHECK(bucket.can_lock());
    }
    node.append_after(10s);
    CHECK(node.lease.is_kept());
    CHECK(bucket.require_whole() == 9);
}

TEST_CASE("a writer that asks again and again is made to wait less and less often") {
    Bucket bucket;
    Appending node(bucket, "group");
    int refusals = 0;
    for (int round = 0; round < 45; ++round) {
        node.append_after(20s);
        refusals += bucket.can_lock() ? 0 : 1;
    }
    // In a quarter of an hour: before rests of 1, 2, 4 and 8 minutes.
    CHECK(refusals == 4);
}

TEST_CASE("a lease ends when its appends do") {
    Bucket bucket;
    Appending node(bucket, "group");
    node.append_after(2s);
    bucket.pass(14s);
    node.lease.release_if_idle();
    CHECK_FALSE(bucket.can_lock());
    SECTION("its worker releases it") {
        bucket.pass(1s);
        node.lease.release_if_idle();
    }
    SECTION("that of a lost machine expires after a minute") {
        bucket.contents->pass(45s);
        CHECK_FALSE(bucket.can_lock());
        bucket.contents->pass(1s);
    }
    CHECK(bucket.can_lock());
}

TEST_CASE("the members of a cluster hold the lease together, and no other broker does") {
    Bucket bucket;
    Appending first(bucket, "cluster");
    Appending second(bucket, "cluster", 100ms);
    Appending stranger(bucket, "clone", 200ms);
    first.append_after(2s);
    second.append_after(2s);
    CHECK((first.lease.is_kept() && second.lease.is_kept()));
    bucket.pass(2s);
    CHECK_THROWS_WITH(stranger.append(), Catch::Contains("is locked by"));
    first.append_after(2s);
    second.append_after(2s);
    stranger.append_after(2s);
    CHECK(bucket.require_whole() == 9);
}

TEST_CASE("an append under the lease overwrites nothing that another broker has left") {
    Bucket bucket;
    Appending node(bucket, "group");
    const Appending ahead(bucket, "other", 3s);
    node.append_after(2s);
    node.append_after(2s);
    const auto before = bucket.contents->objects;
    CHECK_FALSE(node.append());
    CHECK_FALSE(node.lease.is_kept());
    for (const auto& [key, object] : bucket.contents->objects) {
        CHECK(object.tag == before.at(key).tag);
    }
}

TEST_CASE("whenever a machine is paused for longer than its lease, no broken backup remains") {
    for (int pause_at = 1;; ++pause_at) {
        CAPTURE(pause_at);
        Bucket bucket;
        Appending node(bucket, "group");
        node.append_after(2s);
        node.append_after(2s);
        bucket.pass(2s);
        int requests = 0;
        // Its own clock stands still, while another writer deletes all that it relies on.
        node.before_request = [&] {
            if (++requests == pause_at) {
                bucket.contents->pass(2min);
                REQUIRE(bucket.with_lock([](const Repository& repository, const Lock& lock) {
                    Removal removal(repository, lock);
                    removal.delete_manifests(repository.list());
                    removal.finish();
                }));
            }
        };
        try {
            const bool is_appended = node.append();
            REQUIRE(is_appended);
            REQUIRE(requests < pause_at);
            REQUIRE(pause_at > 4);
            node.before_request = [] {};
            break;
        } catch (const Error& error) {
            CHECK_THAT(error.what(), Catch::Contains("no longer locked"));
        }
        CHECK_FALSE(node.lease.is_kept());
        CHECK(bucket.require_whole() == 0);
    }
}

}  // namespace destination_lease_cases
