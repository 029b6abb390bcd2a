// Classic queue messages: distinguishes intact messages from corrupt ones without a checksum.
#pragma once

#include "sidecar/rabbitmq/queue/classic_format.hpp"

namespace hot_backup::classic_salvage {

struct MessageSummary {
    std::optional<ClassicMessageId> id = {};
    bool is_persistent = true;
    std::uint64_t body_size = 0;
    std::string routing_key = {};
};

// None: `bytes` do not begin with a message that RabbitMQ could deliver. The container of an
// unknown protocol counts as a message.
std::optional<MessageSummary> summarize_message(std::string_view bytes);

// The size of the term that `bytes` begin with, including its version byte; 0 if they do not.
std::size_t size_of_term(std::string_view bytes);

// How every stored message begins: the version byte, and the tag of a small tuple.
inline constexpr std::string_view message_prefix = "\x83h";

// Whether an expiry time, in microseconds, must be corrupt. RabbitMQ would discard the message.
inline bool is_impossible_expiry(std::uint64_t expiry) {
    constexpr std::uint64_t in_1978 = std::uint64_t{1} << 48U;
    return expiry != 0 && expiry < in_1978;
}

}  // namespace hot_backup::classic_salvage
