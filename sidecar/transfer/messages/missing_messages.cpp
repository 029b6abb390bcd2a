#include "sidecar/transfer/messages/missing_messages.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {

MissingMessages::MissingMessages(MessageSource& source, std::deque<Fingerprint> live,
                                 std::function<void()> poll)
    : source_(source), live_(std::move(live)), claimed_(live_.size() + 1), poll_(std::move(poll)) {
    constexpr std::uint64_t comparisons_between_polls = std::uint64_t{1} << 22;
    std::uint64_t comparisons = 0;
    std::sort(live_.begin(), live_.end(), [&](const Fingerprint& left, const Fingerprint& right) {
        if (++comparisons % comparisons_between_polls == 0) {
            poll_();
        }
        return left < right;
    });
}

std::optional<Message> MissingMessages::next() {
    constexpr std::uint64_t messages_between_polls = 1000;
    while (auto message = source_.next()) {
        const auto* match =
            present_.messages == live_.size() ? nullptr : claim(fingerprint_of(*message));
        if (match == nullptr) {
            return message;
        }
        present_.by_content += match->received == 0 || !message->received ? 1U : 0U;
        if (++present_.messages % messages_between_polls == 0) {
            poll_();
        }
    }
    return std::nullopt;
}

// The closest match first: a live message may have lost either field in a restore.
const Fingerprint* MissingMessages::claim(const Fingerprint& wanted) {
    const auto with = [&](std::uint32_t sender, std::uint64_t received) {
        return Fingerprint{wanted.content_high, wanted.content_low, sender, received};
    };
    for (const auto& candidate :
         {wanted, with(0, wanted.received), with(wanted.sender, 0), with(0, 0)}) {
        if (const auto* match = claim_between(candidate, candidate)) {
            return match;
        }
    }
    // A backup of RabbitMQ 3.12 or earlier, and a booted broker, know neither.
    return wanted == with(0, 0) ? claim_between(wanted, with(UINT32_MAX, UINT64_MAX)) : nullptr;
}

const Fingerprint* MissingMessages::claim_between(const Fingerprint& first,
                                                  const Fingerprint& last) {
    auto at = static_cast<std::size_t>(std::lower_bound(live_.begin(), live_.end(), first) -
                                       live_.begin());
    while (claimed_[at] != 0) {
        claimed_[at] += claimed_[at + claimed_[at]];
        at += claimed_[at];
    }
    if (at == live_.size() || last < live_[at]) {
        return nullptr;
    }
    claimed_[at] = 1;
    return &live_[at];
}

}  // namespace hot_backup
