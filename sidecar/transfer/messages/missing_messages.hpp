// Missing messages: the messages of a source that a live queue lacks. Each live message matches at
// most one source message, so duplicates are counted.
#pragma once

#include "sidecar/base/claim_set.hpp"
#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/transfer/messages/fingerprint.hpp"

namespace hot_backup {

struct LiveMessages {
    std::string queue;
    std::deque<Fingerprint> fingerprints;
    IdentityRules rules;
};

// Counts of the messages that were skipped because the live queue has them.
struct PresentCounts {
    std::uint64_t messages = 0;
    std::uint64_t by_content = 0;  // part of `messages`: one side has no arrival time
    std::uint64_t rerouted = 0;    // part of `by_content`: the live route is from an AMQP restore
    KeyDoubts doubts = {};
    // Not part of `messages`: an earlier restore has delivered them, and they have left since.
    std::uint64_t restored_earlier = 0;
};

// Memory: 28 bytes for each live message.
class MessageClaims {
public:
    MessageClaims(LiveMessages live, const std::function<void()>& poll);

    // Claims a matching live message, and returns whether it found one.
    bool claim(Message& message);
    const PresentCounts& present() const noexcept { return present_; }

private:
    bool claim_equal(Message& message);
    bool claim_by_id(const Fingerprint& wanted);
    bool claim_closest(const Fingerprint& wanted);

    ClaimSet<Fingerprint> live_;
    IdentityRules rules_;
    std::uint64_t direct_route_;  // of a message that was restored over AMQP
    std::string restore_exchange_;
    PresentCounts present_;
};

class MissingMessages final : public MessageSource {
public:
    // `poll` is called regularly while messages are skipped. `source` must outlive the object.
    MissingMessages(MessageSource& source, LiveMessages live, std::function<void()> poll)
        : source_(source), poll_(std::move(poll)), live_(std::move(live), poll_) {}

    std::optional<Message> next() override;
    const PresentCounts& present() const noexcept { return live_.present(); }

private:
    MessageSource& source_;
    std::function<void()> poll_;
    MessageClaims live_;
};

}  // namespace hot_backup
