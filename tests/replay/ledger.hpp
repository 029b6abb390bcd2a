// Ledger: what the clients published to one queue, and the rules that a replay of it must meet.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <vector>

namespace replay_tests {

using hot_backup::Timestamp;
using Texts = std::vector<std::string>;

struct Interval {
    Timestamp from;
    Timestamp to;

    // In whole milliseconds, as Raft logs count.
    bool overlaps(const Interval& other) const;
};

struct Entry {
    std::string body;
    Interval arrival;       // from its publication until its confirm or delivery
    bool confirmed = true;  // otherwise a replay may have it or not
};

// In the order of arrival.
using Ledger = std::vector<Entry>;

struct Replay {
    Texts bodies;
    std::vector<Interval> gaps = {};
    int exit_code = 0;
    std::string report = {};  // warnings and errors
};

// The broken rules:
// - The replay has only the ledger's messages, once and in order.
// - A confirmed message is missing only if it arrived within both a reported gap and `at_risk`.
// - Every gap overlaps `at_risk`, so there is none without it.
// - The exit status is 1 with a gap, and otherwise 0.
Texts violations(const Ledger& ledger, const Replay& replay, std::optional<Interval> at_risk = {});

}  // namespace replay_tests
