#include "sidecar/backup/census.hpp"
#include "sidecar/definitions/shortfall.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace census_cases {

using namespace hot_backup;

TEST_CASE("two counts never promise more messages than stayed in the queue") {
    struct Entry {
        bool persistent;
        std::uint64_t sequence;
    };
    std::mt19937 random(48);
    for (int round = 0; round < 2000; ++round) {
        std::vector<Entry> queue;
        std::uint64_t arrivals = 0;
        const auto count_below = [&](std::uint64_t end) {
            OwnCount count{.process = 1, .arrivals = arrivals};
            for (const auto& entry : queue) {
                (entry.persistent ? count.persistent : count.transient) += entry.sequence < end;
            }
            return count;
        };
        for (auto messages = random() % 20; messages > 0; --messages) {
            queue.push_back({random() % 3 > 0, arrivals++});
        }
        const auto before = count_below(arrivals);
        bool has_removed = false;
        for (auto events = random() % 10; events > 0; --events) {
            if (queue.empty() || random() % 2 == 0) {
                queue.push_back({random() % 3 > 0, arrivals++});
            } else {
                queue.erase(queue.begin() + static_cast<std::ptrdiff_t>(random() % queue.size()));
                has_removed = true;
            }
        }
        const auto stayed = count_below(before.arrivals);
        const auto bound = held_throughout(before, count_below(arrivals));
        REQUIRE(bound.persistent <= stayed.persistent);
        REQUIRE(bound.transient <= stayed.transient);
        if (!has_removed || arrivals == before.arrivals) {
            REQUIRE(bound.persistent == stayed.persistent);
            REQUIRE(bound.transient == stayed.transient);
        }
    }
}

TEST_CASE("the counts of a queue that restarted in between prove nothing") {
    CHECK(held_throughout({1, 10, 10, 0}, {2, 10, 10, 0}).persistent == 0);
}

TEST_CASE("a surplus of transient messages does not hide missing persistent ones") {
    QueueStatistics recorded{};
    CHECK_FALSE(find_shortfall(recorded, 0, 0));
    recorded.expected = 10;
    recorded.expected_transient = 5;
    CHECK_FALSE(find_shortfall(recorded, 15, 5));
    CHECK_FALSE(find_shortfall(recorded, 10, std::nullopt));
    CHECK(find_shortfall(recorded, 20, 12).value().expected == 22);
    CHECK(find_shortfall(recorded, 20, 4).value().expected == 21);
}

}  // namespace census_cases
