// Missing messages: those of a source that a live queue does not have. A live message stands for
// at most one of the source, so equal messages are counted.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/transfer/messages/fingerprint.hpp"

#include <deque>
#include <functional>
#include <vector>

namespace hot_backup {

// Of the messages that were left out because the live queue has them.
struct PresentCounts {
    std::uint64_t messages = 0;
    std::uint64_t by_content = 0;  // of these: one side has no time of arrival
};

// Memory: 28 bytes for each live message.
class MissingMessages final : public MessageSource {
public:
    // `poll` is called now and then while messages are passed over. `source` outlives the object.
    MissingMessages(MessageSource& source, std::deque<Fingerprint> live,
                    std::function<void()> poll);

    std::optional<Message> next() override;
    const PresentCounts& present() const noexcept { return present_; }

private:
    // The live message that stands for this one from now on, or null.
    const Fingerprint* claim(const Fingerprint& wanted);
    const Fingerprint* claim_between(const Fingerprint& first, const Fingerprint& last);

    MessageSource& source_;
    std::deque<Fingerprint> live_;  // sorted
    // For each of live_: 0 if it is unclaimed, or else how many from there on are known to be
    // claimed. This keeps a run of a million equal messages from costing quadratic time.
    std::vector<std::uint32_t> claimed_;
    std::function<void()> poll_;
    PresentCounts present_;
};

}  // namespace hot_backup
