// The parts of a cluster backup hold the lock together: docs/internals/format.md, "The shared
// lock".
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

#include <deque>
#include <future>
#include <set>

namespace shared_lock_cases {

using namespace hot_backup;
using namespace repository_test;
using namespace storage_test;
using namespace std::chrono_literals;

namespace {

const Path root = "s3://bucket/place";
constexpr std::uint64_t nodes = 3;

LockShare share_of(std::uint64_t rank) {
    return {"token", rank, nodes};
}

struct Process {
    explicit Process(std::shared_ptr<Contents> contents, MemoryStore::Before before = {})
        : files(std::make_unique<MemoryStore>(std::move(contents), std::move(before)), root) {}

    void join(const std::optional<LockShare>& share) {
        lock.emplace(files, root, "create", this_process(), sample_cluster_id, share);
    }
    void lock_alone() { lock.emplace(files, root, "prune"); }
    ClusterPart write(std::uint64_t rank) {
        const HeldListing listing(files);
        return write_part(repository, "rabbit@" + std::to_string(rank), rank == 0,
                          sample_cluster_id, &*lock);
    }

    ObjectFileSystem files;
    const Repository repository = Repository::open_or_create(files, root);
    std::optional<Lock> lock;
};

bool is_locked_out(const std::function<void()>& attempt) {
    return error_of(attempt).code() == ErrorCode::locked;
}

void back_up_cluster(const std::shared_ptr<Contents>& contents, const MemoryStore::Before& before) {
    std::deque<Process> processes;
    std::vector<ClusterPart> parts;
    for (std::uint64_t rank = 0; rank < 2; ++rank) {
        processes.emplace_back(contents, before).join(share_of(rank));
    }
    parts.reserve(processes.size());
    for (Process& process : processes) {
        parts.push_back(process.write(parts.size()));
    }
    const auto text = to_text(sample_cluster(parts), sample_cluster_id);
    for (const Process& process : processes) {
        process.repository.publish_cluster(*process.lock, sample_cluster_id, text);
    }
}

}  // namespace

TEST_CASE("parts that start at once get the lock without a retry, and IDs of their own") {
    const auto contents = std::make_shared<Contents>();
    const auto newest =
        write_sample(Process(contents).repository, sample_time() + GENERATE(-1h, 1h));
    contents->requests.clear();
    std::deque<Process> processes;
    std::vector<std::future<std::string>> choices;
    choices.reserve(nodes);
    for (std::uint64_t rank = 0; rank < nodes; ++rank) {
        choices.push_back(
            std::async(std::launch::async, [&process = processes.emplace_back(contents), rank] {
                process.join(share_of(rank));
                auto options = sample_options();
                options.cluster_backup = sample_cluster_id;
                return std::string(
                    BackupWriter(process.repository, *process.lock, sample_time(), options).id());
            }));
    }
    std::set<std::string> ids;
    for (auto& choice : choices) {
        ids.insert(choice.get());
    }
    CHECK(ids.size() == nodes);
    CHECK(*ids.begin() > newest);
    CHECK(*ids.begin() > sample_cluster_id);
    CHECK(std::ranges::count(contents->requests, "LIST lock.claims/") == 3);
}

TEST_CASE("a part keeps all other writers out after its coordinator has ended or died") {
    const auto contents = std::make_shared<Contents>();
    Process coordinator(contents);
    Process part(contents);
    Process stranger(contents);
    coordinator.join(share_of(0));
    contents->pass(6min);
    part.join(share_of(1));
    contents->pass(5min);
    if (GENERATE(false, true)) {
        coordinator.lock.reset();
    }
    CHECK(is_locked_out([&] { stranger.lock_alone(); }));
    CHECK(is_locked_out([&] { stranger.join(std::nullopt); }));
    CHECK(is_locked_out([&] { stranger.join(LockShare{"token2", 1, nodes}); }));
    CHECK(verify_backup(part.repository, part.write(1).backup).whole());
    part.lock.reset();
    CHECK_NOTHROW(stranger.lock_alone());
}

TEST_CASE("an exclusive lock or a lease keeps a share out until it has expired") {
    const auto contents = std::make_shared<Contents>();
    Process stranger(contents);
    Process part(contents);
    GENERATE(false, true) ? stranger.lock_alone() : stranger.join(std::nullopt);
    contents->pass(5s);
    CHECK(is_locked_out([&] { part.join(share_of(1)); }));
    contents->pass(11min);
    part.join(share_of(1));
    CHECK(is_locked_out([&] { stranger.lock->throw_unless_held(); }));
    CHECK(part.files.list(root / "writers").empty());
}

TEST_CASE("the renewed claim of a paused coordinator admits no part beside a prune") {
    const auto contents = std::make_shared<Contents>();
    Process prune(contents);
    prune.lock_alone();
    contents->pass(5s);
    contents->put("lock.claims/0-token.coordinator", "{}\n");
    CHECK(is_locked_out([&] { Process(contents).join(share_of(1)); }));
}

TEST_CASE("a cluster that is paused at any request publishes nothing over a deletion") {
    for (unsigned paused_at = 1;; ++paused_at) {
        CAPTURE(paused_at);
        const auto contents = std::make_shared<Contents>();
        Process other(contents);
        std::atomic<unsigned> requests = 0;
        bool has_succeeded = false;
        try {
            back_up_cluster(contents, [&] {
                if (++requests == paused_at) {
                    contents->pass(11min);
                    const Lock lock(other.files, root, "delete");
                    if (!in_doubt(other.repository).empty()) {
                        discard_doubtful(other.repository, lock, sample_cluster_id);
                    }
                    collect_garbage(other.repository, lock);
                }
            });
            has_succeeded = true;
        } catch (const Error&) {
            REQUIRE(requests >= paused_at);
        }
        const Process next(contents);
        const auto manifests = next.repository.list_manifests();
        for (const std::string& id : manifests) {
            REQUIRE(verify_backup(next.repository, id).whole());
        }
        REQUIRE((next.repository.has_cluster(sample_cluster_id) ? manifests.size() == 2
                                                                : !has_succeeded));
        if (requests < paused_at) {
            break;
        }
    }
}

TEST_CASE("a part removes old packs and uploads, but not those of the other parts") {
    const auto contents = std::make_shared<Contents>();
    Process part(contents);
    const std::string left = "packs/20200101T000000.000Z";
    const std::string current = "packs/20261122T073241.600Z";
    contents->put(left + ".0001.pack", "left");
    contents->put(current + ".0001.pack", "current");
    contents->uploads = {{1, left + ".0002.pack"}, {2, current + ".0002.pack"}};
    part.join(share_of(2));
    CHECK(collect_garbage(part.repository, *part.lock).packs == 1);
    CHECK(contents->objects.contains(current + ".0001.pack"));
    CHECK(!contents->uploads.contains(1));
    CHECK(contents->uploads.contains(2));
}

TEST_CASE("a part frees nothing if a listing omits a backup whose ID is ahead of the clock") {
    const auto contents = std::make_shared<Contents>();
    Process part(contents);
    write_sample(part.repository, sample_time() + 1h);
    const std::string pack = "packs/20200101T000000.000Z.0001.pack";
    contents->put(pack, "it might need this");
    part.join(share_of(0));
    contents->falsify = [](const std::string& prefix, ObjectStore::Listing& listing) {
        std::erase_if(listing.objects, [&](const StoredObject& object) {
            return prefix.empty() && object.key.ends_with(".manifest");
        });
    };
    const HeldListing listing(part.files);
    CHECK_THROWS_AS(collect_garbage(part.repository, *part.lock), Error);
    CHECK(contents->objects.contains(pack));
}

TEST_CASE("in a directory, a part with a share takes a lease") {
    MemoryFileSystem disk;
    Repository::open_or_create(disk, "/r");
    const Lock lock(disk, "/r", "create", this_process(), sample_cluster_id, share_of(1));
    CHECK(!lock.share());
    CHECK(lock.path().parent_path() == "/r/writers");
}

}  // namespace shared_lock_cases
