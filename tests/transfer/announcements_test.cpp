// Several batches share a sync of the journal, but none is sent before a sync has covered it.
#include "sidecar/transfer/restore/announcements.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace announcements_cases {
namespace {

using hot_backup::Announcements;

// Of 80 batches that are confirmed at once.
int syncs_for(std::uint64_t messages_in_batch, std::uint64_t size, bool is_count_known = true) {
    Announcements announcements;
    announcements.expect(is_count_known ? 80 * messages_in_batch : 0);
    int syncs = 0;
    for (std::uint64_t end = 1; end <= 80 * messages_in_batch; ++end) {
        announcements.add_message(size);
        if (end % messages_in_batch == 0) {
            syncs += announcements.add_batch(end) ? 1 : 0;
            announcements.confirm(end);
        }
    }
    return syncs;
}

}  // namespace

TEST_CASE("announcements: only batches of few messages and bytes share a sync") {
    CHECK(syncs_for(47, 16384) == 10);
    CHECK(syncs_for(47, 16384, false) == 80);
    CHECK(syncs_for(1000, 100) == 80);
    CHECK(syncs_for(1, 10'000'000) == 80);
}

TEST_CASE("announcements: the last sync covers all that was sent, and bounds the doubt") {
    constexpr std::uint64_t total = 200'000;
    std::mt19937 random(1);
    Announcements announcements;
    announcements.expect(total);
    std::vector<std::uint64_t> bytes_before{0};
    std::uint64_t confirmed = 0;
    std::uint64_t synced_confirmed = 0;
    std::uint64_t synced_end = 0;
    for (std::uint64_t end = 0; end < total;) {
        const auto begin = end;
        end = std::min<std::uint64_t>(total, end + 1 + random() % 100);
        const std::uint64_t size = random() % 20 == 0 ? 300'000 : 16'384;
        for (auto position = begin; position < end; ++position) {
            announcements.add_message(size);
            bytes_before.push_back(bytes_before.back() + size);
        }
        if (announcements.add_batch(end)) {
            synced_end = announcements.end();
            synced_confirmed = confirmed;
        } else {
            REQUIRE(bytes_before[end] - bytes_before[synced_confirmed] <= 16U << 20);
        }
        REQUIRE(announcements.end() == synced_end);
        REQUIRE(end <= synced_end);
        REQUIRE(synced_end <= std::min(total, begin + 1000));
        if (random() % 8 == 0) {
            confirmed = end;
            announcements.confirm(confirmed);
        }
    }
}

}  // namespace announcements_cases
