#include "sidecar/backup/pause_policy.hpp"

#include "tests/harness/seed.hpp"

#include <catch2/catch.hpp>

namespace pause_policy_cases {

using namespace hot_backup;
using namespace std::chrono_literals;
using Clock = PausePolicy::Clock;

namespace {

void pause(PausePolicy& policy, Clock::time_point& now, Stop::Outcome outcome, Clock::duration time,
           Clock::duration search = {}) {
    Stop stop;
    stop.outcome = outcome;
    stop.pause_us = static_cast<std::uint64_t>(time / 1us);
    policy.record(stop, now, now + search + time);
    now += search + time;
}

}  // namespace

TEST_CASE("scheduled backups pause a node for at most 2 % of any minute") {
    const auto max_pause = GENERATE(20ms, 250ms, 1000ms);
    std::mt19937 random(harness::seed());
    PauseBudget budget;
    Clock::time_point now;
    std::deque<std::pair<Clock::time_point, Clock::duration>> minute;
    Clock::duration sum{};
    Clock::duration most{};
    for (int backup = 0; backup < 300; ++backup) {
        PausePolicy policy(max_pause, &budget);
        for (bool is_late = true; is_late;) {
            now += random() % 500 * 1ms;
            now += policy.backoff(now);
            is_late = random() % 3 > 0;
            const Clock::duration time = is_late ? policy.limit(now) + 2ms : 3ms;
            pause(policy, now, is_late ? Stop::Outcome::late : Stop::Outcome::held, time);
            minute.emplace_back(now, time);
            for (sum += time; minute.front().first <= now - 1min; minute.pop_front()) {
                sum -= minute.front().second;
            }
            most = std::max(most, sum);
        }
    }
    CHECK(most <= 1200ms);
    CHECK(most >= 900ms);
}

TEST_CASE("a max_pause above the budget delays no short pause, and is granted once a minute") {
    PauseBudget budget;
    Clock::time_point now;
    PausePolicy policy(5s, &budget);
    pause(policy, now, Stop::Outcome::committed, 3ms);
    CHECK(policy.backoff(now) == 0ms);
    pause(policy, now, Stop::Outcome::late, policy.limit(now));
    CHECK(policy.backoff(now) == 1min);
    CHECK(policy.limit(now + 1min) == 5s);
    CHECK(PausePolicy(5s, nullptr).backoff(now) == 0ms);
}

TEST_CASE("validation of dead letters ends, and never makes the schedule back off") {
    const auto time = GENERATE(0ms, 10ms);
    PauseBudget budget;
    Clock::time_point now;
    for (int backup = 0; backup < 20; ++backup) {
        PausePolicy policy(250ms, &budget);
        const auto begin = now;
        while (policy.dead_letter_mode(now) == DeadLetterMode::insist) {
            pause(policy, now, Stop::Outcome::unsettled, time, 100ms);
        }
        CHECK(now - begin <= 4s);
        CHECK(policy.backoff(now) == 0ms);
        pause(policy, now, Stop::Outcome::held, 3ms);
    }
    CHECK(now - Clock::time_point() < 13s);
    CHECK(PausePolicy(250ms, &budget).dead_letter_mode(now + 1min) == DeadLetterMode::insist);
}

}  // namespace pause_policy_cases
