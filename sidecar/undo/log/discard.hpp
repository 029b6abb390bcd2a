// Discard: messages that the broker itself removed from a queue. Many queues discard all day by
// design, so a length limit or a TTL is recorded only in a window after the queue's limits have
// changed. The delivery limit is always recorded. docs/reference/undo-rules.md has the rule.
#pragma once

#include "sidecar/message_log/slice_table.hpp"

#include <optional>

namespace hot_backup {

struct DeadLetterRoute {
    std::string exchange;
    std::optional<std::string> key = {};  // none: each message's own

    bool operator==(const DeadLetterRoute&) const = default;
};

struct Discard {
    enum class Cause : std::uint8_t { length, ttl, delivery_limit };

    Cause cause = Cause::length;
    // When the limits changed, which is the same on all members. Zero for the delivery limit.
    Timestamp episode = {};
    Timestamp first = {};  // no message of this record was discarded earlier
    // The queue's max-length, message-ttl or delivery-limit, and its max-length-bytes.
    std::optional<std::uint64_t> limit = {};
    std::optional<std::uint64_t> byte_limit = {};
    // Where the broker sent the messages, if they may have reached a queue. None: they are lost.
    std::optional<DeadLetterRoute> dead_letters = {};
    // Why it lacks some of the discarded messages, as a clause for the user. Empty: it has all.
    std::string cut_off = {};
    // So many of its messages went to a consumer instead, but which is unknown.
    std::uint64_t delivered = 0;

    bool operator==(const Discard&) const = default;
};

// "length", "ttl" or "delivery_limit".
std::string name_of(Discard::Cause cause);
// Such as "the length limit of 10".
std::string describe(const Discard& discard);

// A queue's effective settings.
struct DiscardLimits {
    // Both are unset if a full queue rejects messages instead.
    std::optional<std::uint64_t> max_length = {};
    std::optional<std::uint64_t> max_bytes = {};
    std::optional<std::uint64_t> ttl = {};  // milliseconds
    std::optional<DeadLetterRoute> dead_letters = {};

    bool operator==(const DiscardLimits&) const = default;
};

// Whether the queue may lose more after this change: a limit is new or lower, or its dead letters
// no longer go where they went.
bool opens_discard_window(const DiscardLimits& before, const DiscardLimits& after);
// An hour plus the queue's TTL, and a day at most.
std::chrono::milliseconds discard_window(const DiscardLimits& limits);

void append_discard(std::string& out, const Discard& discard);
// Error failed: the bytes are invalid.
Discard read_discard(FieldReader& reader);

}  // namespace hot_backup
