// A successor's retention lets its predecessors' backups age out, but only with proof.
#include "sidecar/repository/maintenance/prune.hpp"
#include "tests/recover/history.hpp"

#include <catch2/catch.hpp>

namespace ageing_cases {

using namespace hot_backup;
using recover_tests::History;
using Ids = std::vector<std::string>;

namespace {

// One backup a day, of which retention keeps three.
struct DailyHistory : History {
    DailyHistory() { step = std::chrono::days(1); }

    Ids back_up_for(int days, const std::string& identity) {
        Ids ids;
        for (int day = 0; day < days; ++day) {
            ids.push_back(back_up(identity));
        }
        return ids;
    }

    // The backups of other brokers that this one's retention keeps.
    Ids kept_of_others(const std::string& identity, std::chrono::days later = {},
                       const std::string& timeline = "initial") const {
        const NodeState node{.node = "rabbit@" + identity,
                             .data = {.id = identity, .timeline = timeline}};
        const PruneRequest request{
            .rules = {.daily = 3}, .utc = true, .time = time() + later, .node = node};
        Ids kept;
        for (const auto& decision : plan_prune(open(), request)) {
            if (decision.kept() && decision.identity != identity) {
                kept.push_back(decision.backup.id);
            }
        }
        return kept;
    }
};

}  // namespace

TEST_CASE("a predecessor's backups make room for the successor's, and the last stays 30 days") {
    DailyHistory history;
    const auto old = history.back_up_for(3, "a");
    history.succeed(old.back(), "b");
    CHECK(history.kept_of_others("b") == old);
    history.back_up("b");
    CHECK(history.kept_of_others("b") == Ids{old[1], old[2]});
    history.back_up_for(2, "b");
    CHECK(history.kept_of_others("b") == Ids{old[2]});
    CHECK(history.kept_of_others("b", std::chrono::days(26)) == Ids{old[2]});
    CHECK(history.kept_of_others("b", std::chrono::days(28)).empty());
}

TEST_CASE("the backups of a predecessor's predecessor age out too, and another broker's do not") {
    DailyHistory history;
    const auto other = history.back_up("z");
    history.succeed(history.back_up_for(2, "a").back(), "b");
    history.succeed(history.back_up_for(2, "b").back(), "c");
    history.back_up_for(3, "c");
    CHECK(history.kept_of_others("c", std::chrono::days(40)) == Ids{other});
}

TEST_CASE("without proof, all backups of a predecessor stay") {
    DailyHistory history;
    auto old = history.back_up_for(3, "a");
    auto succession = history.succession(old.back(), "b");
    SECTION("the restore was incomplete") {
        succession.is_complete = false;
    }
    SECTION("the successor has other rules") {
        succession.keeps_retention = false;
    }
    SECTION("the predecessor has returned") {
        old.push_back(history.back_up("a"));
    }
    SECTION("another broker is the successor") {
        succession.successor = "c";
    }
    SECTION("a clone of the successor applies the rules") {
        succession.successor_timeline = "another";
    }
    history.record(succession);
    history.back_up_for(4, "b");
    CHECK(history.kept_of_others("b", std::chrono::days(40)) == old);
}

TEST_CASE("a corrupt record lets nothing age out, and does not stop retention") {
    DailyHistory history;
    const auto old = history.back_up_for(3, "a");
    history.succeed(old.back(), "b");
    for (const auto& entry : std::filesystem::directory_iterator(history.open().annotations())) {
        cli_test::flip_last_bit(entry.path());
    }
    history.back_up_for(4, "b");
    CHECK(history.kept_of_others("b", std::chrono::days(40)) == old);
}

}  // namespace ageing_cases
