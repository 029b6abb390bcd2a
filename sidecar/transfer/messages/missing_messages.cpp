#include "sidecar/transfer/messages/missing_messages.hpp"

#include "sidecar/transfer/messages/message_route.hpp"

#include <utility>

namespace hot_backup {

MessageClaims::MessageClaims(LiveMessages live, const std::function<void()>& poll)
    : live_(std::move(live.fingerprints), poll),
      rules_(std::move(live.rules)),
      direct_route_(route_digest("", live.queue)),
      restore_exchange_(restore_exchange_of(live.queue)) {}

std::optional<Message> MissingMessages::next() {
    constexpr std::uint64_t messages_between_polls = 1000;
    while (auto message = source_.next()) {
        if (!live_.claim(*message)) {
            return message;
        }
        if (present().messages % messages_between_polls == 0) {
            poll_();
        }
    }
    return std::nullopt;
}

bool MessageClaims::claim(Message& message) {
    const bool counts_ids = rules_.key.has_value();
    const bool is_claimed =
        (present_.messages < live_.size() || counts_ids) && claim_equal(message);
    present_.messages += is_claimed ? 1U : 0U;
    return is_claimed;
}

bool MessageClaims::claim_equal(Message& message) {
    auto identity = stable_identity_of(message, rules_);
    if (identity.body) {
        return claim_by_id(Fingerprint::of(identity));
    }
    present_.doubts.without_id += rules_.key ? 1U : 0U;
    if (claim_closest(Fingerprint::of(identity))) {
        return true;
    }
    // A restore without the stored form turns annotations into headers.
    if (message.stored && message.stored->encoding == StoredForm::Encoding::term &&
        claim_closest(Fingerprint::of(
            stable_identity_of(message, {.queues = rules_.queues,
                                         .keeps_annotations = true,
                                         .ignores_expiration = rules_.ignores_expiration})))) {
        return true;
    }
    // A restore over AMQP replaces the route and the time of arrival. If the route was the same,
    // its copy cannot be told from a new message.
    if (std::exchange(identity.route, direct_route_) == direct_route_) {
        return false;
    }
    auto with_key = identity;
    with_key.route = route_digest(restore_exchange_, message.routing_key);
    const bool rerouted = claim_closest(Fingerprint::of(identity).with(0, 0)) ||
                          claim_closest(Fingerprint::of(with_key).with(0, 0));
    present_.rerouted += rerouted ? 1U : 0U;
    return rerouted;
}

bool MessageClaims::claim_by_id(const Fingerprint& wanted) {
    if (live_.claim(wanted) != nullptr) {
        return true;
    }
    const bool found = live_.claim(wanted.with(0, 0), wanted.with(0, UINT64_MAX)) != nullptr;
    present_.doubts.other_body += found ? 1U : 0U;
    return found;
}

// A live message may have lost the sender's bytes or the time of arrival in a restore.
bool MessageClaims::claim_closest(const Fingerprint& wanted) {
    const auto bare = wanted.with(0, 0);
    const Fingerprint* match = nullptr;
    for (const auto& candidate :
         {wanted, wanted.with(0, wanted.received), wanted.with(wanted.sender, 0), bare}) {
        match = match != nullptr ? match : live_.claim(candidate);
    }
    // A backup of RabbitMQ 3.12 or earlier, and a booted broker, know neither.
    if (match == nullptr && wanted == bare) {
        match = live_.claim(bare, wanted.with(UINT32_MAX, UINT64_MAX));
    }
    if (match != nullptr && (match->received == 0 || wanted.received == 0)) {
        ++present_.by_content;
    }
    return match != nullptr;
}

}  // namespace hot_backup
