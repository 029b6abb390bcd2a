#include "sidecar/storage/http/retries.hpp"

#include <algorithm>
#include <array>
#include <random>

namespace hot_backup {

bool is_transient_status(unsigned status) {
    static constexpr std::array<unsigned, 6> statuses{408, 429, 500, 502, 503, 504};
    return std::ranges::contains(statuses, status);
}

HttpAnswer Retries::run(const std::string& subject,
                        const std::function<std::optional<HttpAnswer>()>& attempt) {
    for (;;) {
        try {
            if (auto answer = attempt()) {
                return std::move(*answer);
            }
        } catch (const HttpFailure& failure) {
            // What worked before may work again: a name that is unknown, a wrong certificate.
            if (!(failure.may_pass() || has_answered_) ||
                !after_transient_failure(failure.duration())) {
                throw HttpFailure(subject + ": " + failure.what(), failure.may_pass(),
                                  failure.hint());
            }
        }
    }
}

bool Retries::after_transient_failure(std::optional<std::chrono::seconds> duration) {
    static constexpr std::chrono::seconds usual_duration{30};
    static constexpr std::chrono::milliseconds longest_pause{5000};
    static constexpr std::chrono::milliseconds nap{100};
    // Not all clients of a store shall come back at the same moment.
    std::minstd_rand random{std::random_device()()};
    const std::chrono::milliseconds pause{
        std::uniform_int_distribution<long>(next_pause_.count() / 2, next_pause_.count())(random)};
    next_pause_ = std::min(next_pause_ * 2, longest_pause);
    first_patience_ =
        std::max<std::chrono::milliseconds>(first_patience_, duration.value_or(usual_duration));
    const auto deadline =
        begin_ + (has_answered_ ? patience_ : std::min(patience_, first_patience_));
    if (clock_.now() >= deadline) {
        return false;
    }
    const auto go_on = std::min(clock_.now() + pause, deadline);
    while (clock_.now() < go_on) {
        if (while_waiting_) {
            while_waiting_();
        }
        clock_.sleep(std::min<Clock::duration>(nap, go_on - clock_.now()));
    }
    return true;
}

bool Retries::after_doubt() {
    // A doubtful answer that comes this often is not transient.
    static constexpr int most_doubts = 5;
    return ++doubts_ < most_doubts && after_transient_failure();
}

bool Retries::after_detour() {
    static constexpr int most_detours = 5;
    return ++detours_ <= most_detours;
}

}  // namespace hot_backup
