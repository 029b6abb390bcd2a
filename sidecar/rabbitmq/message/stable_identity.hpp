// Stable identity: identifies a message as it first reached its queue, for --missing and --since.
//
// Unlike MessageIdentity, it survives retry loops, consumers' annotations and restores. It ignores
// only changes that the message itself records: all other headers count, whatever their names.
// Different messages can still have one identity, so a comparison has to count them.
#pragma once

#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/message_key.hpp"

#include <cstdint>
#include <vector>

namespace hot_backup {

struct IdentityRules {
    // The queue's names in the backup and in the target. Empty for a stream, which cannot retry.
    std::vector<std::string> queues = {};
    std::optional<MessageKey> key = {};
    // Annotations count as headers. A booted broker does not distinguish the two.
    bool keeps_annotations = false;
    bool ignores_expiration = false;  // --keep-deadlines changes it
};

struct StableIdentity {
    std::uint64_t high = 0;  // the digest of the properties and body, or of the application's ID
    std::uint64_t low = 0;
    // A restore may lose these three. They are 0 for a message with an ID.
    std::uint64_t route = 0;     // route_digest()
    std::uint64_t sender = 0;    // digest of an AMQP 1.0 sender's bytes; 0: none
    std::uint64_t received = 0;  // as in Message; 0: not recorded
    // Set only for a message with an ID. Not part of the identity: it reveals a reused ID.
    std::optional<std::uint32_t> body = {};
};

StableIdentity stable_identity_of(const Message& message, const IdentityRules& rules);
std::uint64_t route_digest(std::string_view exchange, std::string_view routing_key);

// Encodes the properties without what differs between releases and queue types: the order of the
// headers, the delivery mode, and the headers that queues add for their consumers.
std::string comparable_properties(BasicProperties basic);

// The messages for which --match-by was not conclusive.
struct KeyDoubts {
    std::uint64_t without_id = 0;
    std::uint64_t other_body = 0;

    // `subject` names what was compared.
    std::vector<std::string> warnings(const std::string& subject) const;
};

}  // namespace hot_backup
