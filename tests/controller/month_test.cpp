// A month in the life of the controllers, with crashes at every step, clock steps, outages, late
// members and competing commands. Three things must hold:
//
// - No record claims more than the destination has, so the stated loss is never too low.
// - No retention deletes the last good backup or copy.
// - Every outage heals without help.
#include "tests/controller/simulated_cluster.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/seed.hpp"

#include <catch2/catch.hpp>

namespace month_cases {
namespace {

using namespace controller_tests;

#ifdef __SANITIZE_ADDRESS__
constexpr std::chrono::days lifetime{3};
#else
constexpr std::chrono::days lifetime{30};
#endif

// A slow member needs some minutes to finish its steps, and a failed upkeep one to be repeated.
constexpr std::chrono::minutes healing_time{15};

class Life {
public:
    Life(std::size_t size, std::uint64_t seed) : cluster(size, seed) {}

    void live_through_outage() {
        // Mostly rarer schedules, because each round takes the same time to simulate.
        constexpr std::array intervals{10s, 50s, 300s, 600s, 3600s};
        const auto interval = intervals.at(static_cast<std::size_t>(cluster.below(5)));
        for (const auto& member : cluster.members) {
            member->schedule(interval);
        }
        cluster.has_traffic = cluster.by_chance(0.7);
        cluster.pass(3 * interval);

        cluster.kill_chance = cluster.by_chance(0.5) ? 0.02 : 0;
        for (auto faults = cluster.below(3); faults >= 0; --faults) {
            add_fault(any_member());
        }
        for (auto periods = cluster.below(30); periods >= 0; --periods) {
            cluster.pass(Duration(cluster.below(2 * Duration(interval).count())) + 1s);
            compete(any_member());
        }

        cluster.kill_chance = 0;
        for (const auto& member : cluster.members) {
            member->faults = {};
        }
        const auto repaired = cluster.loop.now();
        cluster.pass(healing_time + 2 * interval);
        expect_protection_since(repaired, interval);
    }

    SimulatedCluster cluster;

private:
    SimulatedMember& any_member() {
        return *cluster.members.at(
            static_cast<std::size_t>(cluster.below(std::ssize(cluster.members))));
    }

    void add_fault(SimulatedMember& member) {
        constexpr std::array kinds{&Faults::is_down,          &Faults::is_slow,
                                   &Faults::corrupts_backups, &Faults::corrupts_copies,
                                   &Faults::is_full,          &Faults::cannot_reach_destination,
                                   &Faults::has_hung_mount};
        member.faults.*kinds.at(static_cast<std::size_t>(cluster.below(std::ssize(kinds)))) = true;
    }

    void compete(SimulatedMember& member) {
        if (!member.controller || member.faults.is_down) {
            return;
        }
        if (cluster.by_chance(0.05)) {
            std::ignore = member.controller->start_round();
        }
        if (cluster.by_chance(0.05)) {
            std::ignore = cluster.create_backup(member, true);
        }
        if (cluster.by_chance(0.02)) {
            const std::chrono::seconds step(cluster.below(4 * 3600) - 2 * 3600);
            member.clock_offset += step;
            ++cluster.events["clock step"];
        }
    }

    void expect_protection_since(Instant repaired, Duration interval) {
        const auto now = cluster.loop.now();
        CAPTURE(now.time_since_epoch().count(), interval.count());
        REQUIRE(cluster.violations == Lines());
        for (const auto& member : cluster.members) {
            CAPTURE(member->configured.node);
            REQUIRE(member->stated_point > repaired);
            REQUIRE(now - member->stated_point <= interval + 5s);
            REQUIRE_FALSE(member->copies.rbegin()->second.is_corrupt);
            // Retention has caught up.
            REQUIRE(member->repository.size() <= 20);
            REQUIRE(member->copies.size() <= 50);
        }
        REQUIRE(cluster.last_notified_error == "");
    }
};

}  // namespace

TEST_CASE("a month of faults loses no good backup, overstates no copy, and heals") {
    const std::size_t size = GENERATE(1U, 3U);
    const auto seed = harness::seed() + harness::turn();
    CAPTURE(size, seed);
    Life life(size, seed);
    const auto& cluster = life.cluster;
    while (cluster.loop.now() < Instant(lifetime)) {
        life.live_through_outage();
    }

    // Otherwise the month would prove little.
    if (lifetime == std::chrono::days(30)) {
        for (const auto* event : {"backup", "append", "skip", "retry", "alarm", "heartbeat",
                                  "deleted backup", "deleted copy", "clock step"}) {
            CAPTURE(event);
            CHECK(cluster.events.contains(event));
        }
        for (const auto* step : {"back up", "backed up", "verify", "verified", "prune", "probe",
                                 "copy", "copied", "verify copy", "record"}) {
            CAPTURE(step);
            CHECK(cluster.kills.contains(step));
        }
    }
}

}  // namespace month_cases
