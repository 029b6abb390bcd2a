#include "sidecar/controller/retry.hpp"

#include <algorithm>
#include <array>

namespace hot_backup::controller {
namespace {

// After a minute, the pause budget is whole again.
constexpr std::array retry_delays{std::chrono::seconds(60), std::chrono::seconds(180),
                                  std::chrono::seconds(600)};

// `not_found` includes a disk that is not mounted. For a full one, the round has already applied
// the retention and tried again.
bool may_pass(const StepError& error) {
    constexpr std::array passing{"failed", "busy", "locked", "stalled", "not_found"};
    return std::ranges::contains(passing, error.code) && !error.is_disk_full();
}

}  // namespace

std::optional<Retry> plan_retry(const RoundResult& result, std::size_t earlier_retries,
                                Duration until_next_round) {
    if (result.failures.empty() || earlier_retries >= retry_delays.size()) {
        return std::nullopt;
    }
    Retry retry{retry_delays.at(earlier_retries)};
    // The next round would be skipped if the retry were still running.
    if (until_next_round < 2 * retry.delay) {
        return std::nullopt;
    }
    if (result.backup.empty()) {
        const auto& first = result.failures.front();
        const bool is_worth_it = first.step == Step::backup && may_pass(first.error);
        return is_worth_it ? std::optional(retry) : std::nullopt;
    }
    for (const auto& failure : result.failures) {
        if (failure.error.cause == "id_taken") {
            return Retry{retry.delay};
        }
        const bool lacks_copy = failure.step == Step::copy || failure.step == Step::round;
        if (lacks_copy && may_pass(failure.error)) {
            retry.copying_nodes.insert(failure.node);
        } else {
            retry.remaining.push_back(failure);
        }
    }
    return retry.copying_nodes.empty() ? std::nullopt : std::optional(retry);
}

}  // namespace hot_backup::controller
