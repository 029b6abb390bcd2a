#include "tests/replay/ledger.hpp"

#include <algorithm>

namespace replay_tests {

bool Interval::overlaps(const Interval& other) const {
    using std::chrono::milliseconds;
    return floor<milliseconds>(from) <= other.to && floor<milliseconds>(other.from) <= to;
}

Texts violations(const Ledger& ledger, const Replay& replay, std::optional<Interval> at_risk) {
    constexpr std::size_t excerpt = 40;
    constexpr std::size_t max_listed = 6;
    const auto is_at_risk = [&](const Interval& time) {
        return at_risk && at_risk->overlaps(time);
    };
    const auto is_in_gap = [&](const Interval& time) {
        return std::ranges::any_of(replay.gaps, [&](auto gap) { return gap.overlaps(time); });
    };
    Texts found;
    if (replay.exit_code != (replay.gaps.empty() ? 0 : 1)) {
        found.push_back("exit status " + std::to_string(replay.exit_code));
    }
    if (!std::ranges::all_of(replay.gaps, is_at_risk)) {
        found.emplace_back("a gap without a fault");
    }
    auto next = ledger.begin();
    const auto skip_to = [&](Ledger::const_iterator end) {
        for (; next != end; ++next) {
            if (next->confirmed && !(is_at_risk(next->arrival) && is_in_gap(next->arrival))) {
                found.push_back("missing: " + next->body.substr(0, excerpt) + " of " +
                                hot_backup::to_text(next->arrival.from));
            }
        }
    };
    for (const auto& body : replay.bodies) {
        const auto entry = std::ranges::find(next, ledger.end(), body, &Entry::body);
        if (entry == ledger.end()) {
            found.push_back("unknown, repeated or out of order: " + body.substr(0, excerpt));
        } else {
            skip_to(entry);
            ++next;
        }
    }
    skip_to(ledger.end());
    if (const auto total = found.size(); total > max_listed) {
        found.resize(max_listed);
        found.push_back(std::to_string(total) + " in total");
    }
    return found;
}

}  // namespace replay_tests
