// Message identity: recognizes a message in another backup, or in a queue that it was restored to.
//
// Raft indexes and sequence numbers cannot: a requeue changes the first, and a restart reuses the
// second. Different messages can have one identity, so whoever compares queues has to count them.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

#include <compare>
#include <cstdint>

namespace hot_backup {

struct MessageIdentity {
    // Digest of the exchange, routing key, properties, body and any AMQP 1.0 sender's bytes.
    decltype(Digest::bytes) content{};
    std::uint64_t received = 0;  // as in Message; 0: not recorded

    auto operator<=>(const MessageIdentity&) const = default;
};

MessageIdentity identity_of(const Message& message);

// The digest of the parts and their sizes.
Digest digest_of_parts(std::initializer_list<std::string_view> parts);
// The AMQP 1.0 sections of a stored form; empty if it has none.
std::string_view bytes_of_sender(const StoredForm& stored);

}  // namespace hot_backup
