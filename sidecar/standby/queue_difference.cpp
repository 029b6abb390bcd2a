#include "sidecar/standby/queue_difference.hpp"

#include <algorithm>
#include <numeric>
#include <tuple>

namespace hot_backup {
namespace {

// A restore may drop an AMQP 1.0 sender's bytes, so they are not compared.
auto comparable_part(const Fingerprint& message, bool with_arrival) {
    return std::tuple(message.content_high, message.content_low,
                      with_arrival ? message.received : 0);
}

}  // namespace

ContentMatcher::ContentMatcher(std::deque<Fingerprint> live)
    : live_(std::move(live)), surplus_(live_.size(), true) {}

ContentMatcher::Match ContentMatcher::find(const Fingerprint& wanted, unsigned priority) {
    auto& lane = lanes_[priority];
    const auto found = search(wanted, lane.next);
    if (!found) {
        lane.has_missing = true;
        return Match::to_append;
    }
    if (lane.has_missing) {
        return Match::out_of_order;
    }
    surplus_[*found] = false;
    lane.next = *found + 1;
    return Match::present;
}

// A message that had no time of arrival in the backup got the standby's own; and a standby before
// RabbitMQ 3.13 records none.
std::optional<std::uint64_t> ContentMatcher::search(const Fingerprint& wanted, std::uint64_t from) {
    if (from >= live_.size()) {
        return std::nullopt;
    }
    const bool with_arrival = wanted.received != 0 && live_[from].received != 0;
    const auto key = comparable_part(wanted, with_arrival);
    if (comparable_part(live_[from], with_arrival) == key) {
        return from;
    }
    const auto order = [&](std::uint32_t position) {
        return std::pair(comparable_part(live_[position], with_arrival), std::uint64_t{position});
    };
    auto& index = with_arrival ? by_arrival_ : by_content_;
    if (index.empty()) {
        index.resize(live_.size());
        std::iota(index.begin(), index.end(), 0U);
        std::ranges::sort(index, {}, order);
    }
    const auto next = std::ranges::lower_bound(index, std::pair(key, from), {}, order);
    return next != index.end() && order(*next).first == key ? std::optional<std::uint64_t>(*next)
                                                            : std::nullopt;
}

void HeadRemoval::expect(unsigned priority, std::uint64_t received, bool remove) {
    lanes_[by_priority_ ? priority : no_priority].push_back({received, remove});
    left_to_remove_ += remove ? 1U : 0U;
    ++left_to_take_;
}

HeadRemoval::Verdict HeadRemoval::judge(const TakenMessage& message) {
    auto& lane = lanes_[by_priority_ ? message.priority : no_priority];
    if (lane.empty()) {
        return Verdict::keep;
    }
    const auto [received, remove] = lane.front();
    if (received != 0 && message.received != 0 && received != message.received) {
        return Verdict::unexpected;
    }
    lane.pop_front();
    --left_to_take_;
    left_to_remove_ -= remove ? 1U : 0U;
    return remove ? Verdict::remove : Verdict::keep;
}

}  // namespace hot_backup
