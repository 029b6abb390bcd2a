// What a scheduled round asks of object storage, and that the savings hide nothing.
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/storage/object/object_cache.hpp"
#include "tests/repository/sample.hpp"
#include "tests/safety/site.hpp"
#include "tests/safety/source_node.hpp"

#include <catch2/catch.hpp>

namespace cost_cases {

using namespace hot_backup;
using namespace safety_test;
using namespace std::chrono_literals;
using repository_test::sample_bytes;
using Ids = std::vector<std::string>;

// Each step is a process of its own, as in the schedule.
struct Schedule {
    explicit Schedule(bool encrypted = false) : site(Storage::cached_objects, encrypted) {
        node.files["data/old"] = sample_bytes(100'000);
    }

    std::string back_up() { return node.back_up(site.open(), time += 1min); }
    BackupVerdict verify_new(const std::string& id) {
        const auto& repository = site.open();
        return verify_and_record({repository}, id, trust_for_new(repository, {}));
    }
    Ids keep_last(unsigned count) {
        const auto& repository = site.open();
        const Lock lock(repository.file_system(), repository.directory(), "prune");
        return prune(repository, lock, plan_prune(repository, {.rules = {.last = count}})).removed;
    }
    // Returns its requests.
    std::vector<std::string> round(unsigned kept) {
        site.store()->requests.clear();
        REQUIRE(verify_new(back_up()).findings.empty());
        keep_last(kept);
        const auto& repository = site.open();
        for (const std::string& id : repository.list()) {
            read_annotations(repository, id);
        }
        return site.store()->requests;
    }
    void lock(const std::string& id, Timestamp until) {
        site.store()->objects.at("manifests/" + id + ".manifest").retained_until = until;
    }
    // The store does not notice: size, tag and time stay.
    void corrupt_silently(const std::string& id) {
        site.store()->objects.at("manifests/" + id + ".manifest").bytes.at(300) ^= 1;
    }

    Site site;
    SourceNode node{"rabbit@a"};
    Timestamp time = repository_test::sample_time();
};

std::ptrdiff_t puts_and_lists(const std::vector<std::string>& requests) {
    return std::ranges::count_if(requests, [](const std::string& request) {
        return request.starts_with("PUT") || request.starts_with("LIST");
    });
}

// Of three rounds: once a day one looks for uploads, and now and then a pack has its turn.
std::vector<std::string> cheapest_round(Schedule& schedule, unsigned kept) {
    return std::ranges::min({schedule.round(kept), schedule.round(kept), schedule.round(kept)}, {},
                            [](const auto& requests) { return requests.size(); });
}

TEST_CASE("a round with nothing new takes few requests, however many backups are kept") {
    const bool encrypted = GENERATE(false, true);
    Schedule schedule(encrypted);
    std::vector<std::size_t> counts;
    for (const unsigned kept : {5U, 30U}) {
        while (schedule.site.open().list().size() < kept) {
            schedule.round(kept);
        }
        const auto deleting = cheapest_round(schedule, kept);
        const auto keeping = cheapest_round(schedule, 1000);
        CAPTURE(encrypted, kept, deleting, keeping);
        // Each of the four processes reads both files of the key ring.
        const std::size_t for_keys = encrypted ? 8 : 0;
        CHECK(keeping.size() <= 30 + for_keys);
        CHECK(puts_and_lists(keeping) <= 13);
        CHECK(deleting.size() <= 42 + for_keys);
        CHECK(puts_and_lists(deleting) <= 17);
        counts.insert(counts.end(), {deleting.size(), keeping.size()});
    }
    CHECK(counts[2] == counts[0]);
    CHECK(counts[3] == counts[1]);
}

TEST_CASE("backups that stay for their object lock cost no requests") {
    Schedule schedule(GENERATE(false, true));
    Ids ids;
    while (ids.size() < 10) {
        schedule.lock(ids.emplace_back(schedule.back_up()), now() + 24h);
    }
    const auto manifest_requests = [&](unsigned kept) {
        schedule.site.store()->requests.clear();
        CHECK(schedule.keep_last(kept).empty());
        return std::ranges::count_if(schedule.site.store()->requests,
                                     [](const auto& one) { return one.ends_with(".manifest"); });
    };
    schedule.keep_last(100);
    CHECK(manifest_requests(2) == 8);
    CHECK(manifest_requests(2) == 0);

    // A retention in governance mode can be lifted. Neither `delete` nor a rewritten manifest is
    // bound by the cache.
    schedule.lock(ids[0], {});
    schedule.lock(ids[1], {});
    schedule.site.store()->objects.at("manifests/" + ids[0] + ".manifest").written += 1s;
    CHECK(schedule.keep_last(2) == Ids{ids[0]});
    const auto& repository = schedule.site.open();
    CHECK_FALSE(locked_until(repository, ids[1]));
}

TEST_CASE("an expired lock in the cache is no evidence for a deletion") {
    Schedule schedule;
    const Ids ids{schedule.back_up(), schedule.back_up(), schedule.back_up()};
    ObjectCache cache(schedule.site.cache(), schedule.site.open().directory(), {.free_bytes = 0});
    const auto cache_locks = [&](Timestamp until) {
        for (auto object :
             storage_test::MemoryStore(schedule.site.store()).list("manifests/", "").objects) {
            object.retained_until = until;
            cache.put_retention(object);
        }
    };
    cache_locks(now() + 1h);
    CHECK(schedule.keep_last(1).empty());
    cache_locks(now() - 1h);
    schedule.lock(ids[0], now() + 24h);
    CHECK(plan_prune(schedule.site.open(), {.rules = {.last = 1}}).at(0).kept());
    CHECK(schedule.keep_last(1) == Ids{ids[1]});
}

TEST_CASE("repacking does not fetch the file list of every backup again") {
    Schedule schedule;
    constexpr unsigned kept = 25;
    std::vector<std::string> requests;
    for (unsigned number = 0; number < kept + 4; ++number) {
        schedule.node.files["data/stays/" + std::to_string(number)] = sample_bytes(150, number);
        schedule.node.files["data/goes"] = sample_bytes(50'000, number);
        requests = schedule.round(kept);
    }
    CAPTURE(requests);
    const auto count = [&](const char* begin) {
        return std::ranges::count_if(requests,
                                     [&](const auto& one) { return one.starts_with(begin); });
    };
    CHECK(count("PUT packs/") == 3);
    CHECK(count("GET packs/") < 15);
}

TEST_CASE("verification finds a corrupt manifest of which the cache has an intact copy") {
    Schedule schedule(GENERATE(false, true));
    schedule.round(10);
    const auto id = schedule.site.open().list().back();
    schedule.corrupt_silently(id);
    REQUIRE_NOTHROW(schedule.site.open().read_manifest(id));
    CHECK_FALSE(schedule.verify_new(id).findings.empty());
    CHECK_THROWS(schedule.site.open().read_manifest(id));
}

TEST_CASE("no backup is deleted that would stay without the cache") {
    Schedule schedule(GENERATE(false, true));
    schedule.round(10);
    schedule.round(10);
    const auto ids = schedule.site.open().list();
    // The one that would go, or the one that would take its place.
    schedule.corrupt_silently(ids.at(GENERATE(0U, 1U)));
    CHECK(schedule.keep_last(1).empty());
    CHECK(schedule.site.open().list() == ids);
}

TEST_CASE("the cache does not stand in for a backup that is gone or was replaced") {
    Schedule schedule;
    schedule.round(10);
    schedule.round(10);
    const auto ids = schedule.site.open().list();
    const auto name = "manifests/" + ids.back() + ".manifest";
    GENERATE(true, false) ? schedule.site.remove(name) : schedule.site.flip_bit(name, 300);
    CHECK_THROWS(schedule.site.open().read_manifest(ids.back()));
    CHECK(schedule.keep_last(1).empty());
    CHECK(restores(schedule.site.open(), ids.front(), schedule.node.files));
}

TEST_CASE("one wrong answer of the storage does not stay in the cache") {
    Schedule schedule(GENERATE(false, true));
    const auto id = schedule.back_up();
    schedule.corrupt_silently(id);
    REQUIRE_THROWS(schedule.site.open().read_manifest(id));
    schedule.corrupt_silently(id);
    CHECK_NOTHROW(schedule.site.open().read_manifest(id));
}

TEST_CASE("the cache has no plaintext of an encrypted repository") {
    const bool encrypted = GENERATE(false, true);
    Schedule schedule(encrypted);
    schedule.round(10);
    std::string all;
    for (const auto& entry : std::filesystem::directory_iterator(schedule.site.cache())) {
        all += read_whole(posix_file_system(), entry.path());
    }
    CHECK((all.find(schedule.node.name) == std::string::npos) == encrypted);
}

TEST_CASE("a partial check does not replace a finding that is newer than its listing") {
    Schedule schedule;
    const auto id = schedule.back_up();
    record_check(schedule.site.open(), id, CheckKind::verified, {now(), 1, 1, 1, "0.1.0", ""});
    const auto name = "marks/" + id + ".verified";
    const auto finding = schedule.site.read(name);
    schedule.site.remove(name);

    const auto& repository = schedule.site.open();
    REQUIRE_FALSE(was_found_damaged(repository, id));
    schedule.site.write(name, finding);
    record_check(repository, id, CheckKind::verified, {now(), 0, 1, 1, "0.1.0", "", 0, true});
    CHECK(was_found_damaged(schedule.site.open(), id));
}

TEST_CASE("a protection or a damage record that is newer than the listing counts") {
    Schedule schedule;
    const auto first = schedule.back_up();
    const auto& repository = schedule.site.open();
    const Lock lock(repository.file_system(), repository.directory(), "create");
    BackupWriter writer(repository, lock, schedule.time);
    writer.add_entry(repository.find_file(first, "data/old"));
    SECTION("for a new backup") {
        schedule.site.write("marks/" + first + ".0001.corrupt", "");
        CHECK_THROWS_WITH(writer.publish(repository_test::sample_summary()),
                          Catch::Contains("which is corrupt"));
    }
    SECTION("for a deletion") {
        auto summary = repository.read_manifest(first).summary();
        summary.instant += 1min;
        writer.publish(summary, summary.instant);
        const auto plan = plan_prune(repository, {.rules = {.last = 1}});
        REQUIRE_FALSE(plan.front().kept());
        schedule.site.write("marks/" + first + ".protected", "");
        CHECK(prune(repository, lock, plan).removed.empty());
    }
}

TEST_CASE(
    "new bytes are verified at once, and old ones in proportion to the time that has passed") {
    Schedule schedule;
    schedule.node.pack_size = 1000;
    for (unsigned number = 0; number < 100; ++number) {
        schedule.node.files["data/" + std::to_string(number)] = sample_bytes(11'000, number);
    }
    const auto first = schedule.back_up();
    const auto all = schedule.verify_new(first).check.bytes;
    schedule.node.files["data/new"] = sample_bytes(11'000, 1000);
    const auto second = schedule.back_up();
    const auto read_after = [&](std::chrono::minutes pause) {
        record_check(schedule.site.open(), first, CheckKind::verified,
                     {now() - pause, 0, 1, 1, "0.1.0", ""});
        return schedule.verify_new(second).check.bytes;
    };
    CHECK(read_after(1min) >= 11'000);
    CHECK(read_after(1min) < all / 4);
    CHECK(read_after(std::chrono::days(15)) > all / 5);
    CHECK(read_after(std::chrono::days(15)) < all * 4 / 5);
    CHECK(read_after(std::chrono::days(30) - 1min) > all * 4 / 5);
    CHECK(read_after(std::chrono::days(30)) == all + 11'000);

    schedule.site.flip_bit("packs/" + second + ".0001.pack", 5000);
    record_check(schedule.site.open(), first, CheckKind::verified, {now(), 0, 1, 1, "0.1.0", ""});
    CHECK_FALSE(schedule.verify_new(second).findings.empty());
}

}  // namespace cost_cases
