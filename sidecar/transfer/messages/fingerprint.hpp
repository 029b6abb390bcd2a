// Message fingerprint: a message's identity in 24 bytes, without what a restore may change.
//
// Between releases and queue types the order of the headers and a default delivery mode differ, and
// a target that is too old drops the sender's AMQP 1.0 bytes and the time of arrival. So the first
// two are left out, and the last two are fields of their own, which a comparison can ignore.
#pragma once

#include "sidecar/rabbitmq/message/stable_identity.hpp"

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

struct Fingerprint {
    static constexpr std::size_t encoded_size = 24;

    std::uint64_t content_high = 0;  // 96 bits of the digest of the AMQP 0-9-1 view
    std::uint32_t content_low = 0;
    std::uint32_t sender = 0;    // digest of an AMQP 1.0 sender's bytes; 0: none
    std::uint64_t received = 0;  // as in Message; 0: not recorded

    auto operator<=>(const Fingerprint&) const = default;

    // For a message with an ID, `received` is the digest of its body.
    static Fingerprint of(const StableIdentity& identity);
    Fingerprint with(std::uint32_t other_sender, std::uint64_t other_received) const {
        return {content_high, content_low, other_sender, other_received};
    }

    void append_to(std::string& bytes) const;
    // `bytes` must be at least encoded_size long.
    static Fingerprint decode(std::string_view bytes);
};

// The exact fingerprint, which a retry changes. A standby compares by it.
// Leaves the message as it was; it only borrows its parts, to save a copy.
Fingerprint fingerprint_of(Message& message);

// The rules as they are sent to the program on a queue's node, in base64.
std::string encode_identity_rules(const IdentityRules& rules);
IdentityRules decode_identity_rules(std::string_view text);

}  // namespace hot_backup
