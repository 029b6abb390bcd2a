// Stream copies: recognizes the messages that a restore has put into a recreated stream. They have
// new times and offsets, so they are matched by content, each earlier message at most once.
//
// Memory: 24 bytes for each distinct message, and 28 more once the stream has been recreated.
#pragma once

#include "sidecar/base/claim_set.hpp"
#include "sidecar/rabbitmq/message/stable_identity.hpp"

#include <array>

namespace hot_backup {

class StreamCopies {
public:
    enum class Match { none, by_content, by_id, by_id_with_other_body };

    explicit StreamCopies(std::string_view stream) : direct_route_(route_digest("", stream)) {}

    // From now on, each message that was added so far can have one copy.
    void recreate(const std::function<void()>& poll) { earlier_ = {all_, poll}; }
    Match add(const StableIdentity& message);

private:
    using Digests = std::array<std::uint64_t, 3>;  // of the content, then of the route or body

    std::uint64_t direct_route_;  // of a message that was restored over AMQP
    std::deque<Digests> all_;
    ClaimSet<Digests> earlier_;
};

}  // namespace hot_backup
