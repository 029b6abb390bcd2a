// The differences of a queue, applied to a model of the standby's queue.
#include "sidecar/standby/queue_difference.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <random>

namespace queue_difference_cases {

using namespace hot_backup;

namespace {

KeyOrder order_of(const std::vector<std::uint64_t>& keys) {
    KeyOrder order;
    for (const auto key : keys) {
        order.push_back({key, order.size()});
    }
    return order;
}

Fingerprint message(std::uint64_t content, std::uint64_t received = 0) {
    return {content, 0, 0, received};
}

}  // namespace

TEST_CASE("keys give the consumed and the new messages") {
    const auto difference = compare_keys(order_of({1, 2, 3, 4, 5}), order_of({2, 4, 5, 8, 9}));
    CHECK_FALSE(difference.has_insertion);
    CHECK(difference.removed == std::vector{true, false, true, false, false});
    CHECK(difference.appended == std::vector<std::uint64_t>{3, 4});
    CHECK(difference.samples == decltype(difference.samples){{1, 0}, {4, 2}});
}

TEST_CASE("a new message before a kept one is no difference, unless it has another priority") {
    CHECK(compare_keys(order_of({1, 3}), order_of({1, 2, 3})).has_insertion);
    constexpr auto low = std::uint64_t{1} << 56U;
    const auto difference = compare_keys(order_of({1, low + 1}), order_of({1, 2, low + 1}));
    CHECK_FALSE(difference.has_insertion);
    CHECK(difference.appended == std::vector<std::uint64_t>{1});
    CHECK(difference.samples.size() == 4);
}

TEST_CASE("removing the surplus and appending the missing gives the backup's queue") {
    std::mt19937 random(41);
    int applied = 0;
    for (int round = 0; round < 3000; ++round) {
        // Few different messages, so that many are equal.
        const auto some = [&] {
            std::deque<Fingerprint> messages(random() % 7);
            std::ranges::generate(messages,
                                  [&] { return message(random() % 3, 1 + random() % 2); });
            return messages;
        };
        const auto live = some();
        const auto wanted = some();
        ContentMatcher matcher(live);
        std::deque<Fingerprint> missing;
        const bool is_possible = std::ranges::all_of(wanted, [&](const Fingerprint& one) {
            const auto match = matcher.find(one, no_priority);
            if (match == ContentMatcher::Match::to_append) {
                missing.push_back(one);
            }
            return match != ContentMatcher::Match::out_of_order;
        });
        if (!is_possible) {
            continue;
        }
        std::deque<Fingerprint> result;
        for (std::size_t n = 0; n < live.size(); ++n) {
            if (!matcher.surplus()[n]) {
                result.push_back(live[n]);
            }
        }
        result.insert(result.end(), missing.begin(), missing.end());
        REQUIRE((result == wanted));
        ++applied;
    }
    CHECK(applied > 1000);
}

TEST_CASE("a message without a time of arrival is found although the standby gave it one") {
    ContentMatcher matcher({message(1, 70), message(2, 71), message(2, 72)});
    CHECK(matcher.find(message(2), no_priority) == ContentMatcher::Match::present);
    CHECK(matcher.find(message(2, 99), no_priority) == ContentMatcher::Match::to_append);
    CHECK(matcher.surplus() == std::vector{true, false, true});
}

TEST_CASE("only the expected messages are acknowledged, however priorities interleave") {
    using Verdict = HeadRemoval::Verdict;
    HeadRemoval removal(true);
    removal.expect(no_priority, 10, false);
    removal.expect(9, 11, true);
    removal.expect(no_priority, 12, true);
    CHECK(removal.judge({1, 9, 11}) == Verdict::remove);
    CHECK(removal.judge({2, 9, 13}) == Verdict::keep);
    CHECK(removal.judge({3, no_priority, 10}) == Verdict::keep);
    CHECK(removal.judge({4, no_priority, 14}) == Verdict::unexpected);
    CHECK(removal.left_to_remove() == 1);
}

}  // namespace queue_difference_cases
