#include "sidecar/drill/message_matcher.hpp"

#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A queue adds headers to a delivery, which also reorders the others.
Digest digest_properties(const Message& message) {
    auto properties = BasicProperties::decode(message.properties);
    properties.deduplicate_headers();
    if (properties.headers) {
        std::erase_if(*properties.headers, [](const auto& header) {
            return header.name == "x-delivery-count" || header.name == "x-acquired-count" ||
                   header.name == "x-stream-offset";
        });
        if (properties.headers->empty()) {
            properties.headers.reset();
        }
    }
    return checksum(message.exchange + '\0' + message.routing_key + '\0' + properties.encode());
}

}  // namespace

MessageMatcher::MessageMatcher(ReadMessage read, std::uint64_t count, bool with_properties)
    : read_(std::move(read)), with_properties_(with_properties), ready_end_(count) {
    for (; ready_end_ > 0; --ready_end_) {
        const auto last = read_(ready_end_ - 1);
        if (last.state == MessageState::delayed) {
            requeued_.emplace(key_of(expect(last, ready_end_ - 1)), ready_end_ - 1);
        } else if (last.state != MessageState::dead_letter) {
            break;
        }
    }
    load_ready(0);
}

bool MessageMatcher::accept(const Message& message) {
    if (unexpected_) {
        return false;
    }
    const auto served = fingerprint(message, served_++, with_properties_);
    if (!take(key_of(served)) && !take({served.body.bytes, std::nullopt})) {
        unexpected_ = served;
    }
    return !unexpected_;
}

std::optional<MessageMismatch> MessageMatcher::finish(bool open_end) const {
    auto missing = next_ready_;
    if (!missing && !requeued_.empty()) {
        const auto position = std::ranges::min_element(requeued_, {}, [](const auto& entry) {
                                  return entry.second;
                              })->second;
        missing = expect(read_(position), position);
    }
    const bool both = missing && unexpected_;
    if (!both && (open_end || (!missing && !unexpected_))) {
        return std::nullopt;
    }
    const bool same_body = both && missing->body == unexpected_->body;
    const auto json_of = [&](const std::optional<Fingerprint>& message) {
        Json json;
        if (message) {
            json = {{"number", message->position + 1},
                    {"bytes", message->bytes},
                    {"digest", message->body.hex()}};
            if (same_body && message->properties) {
                json["properties"] = message->properties->hex();
            }
        }
        return json;
    };
    return MessageMismatch{json_of(missing), json_of(unexpected_)};
}

MessageMatcher::Fingerprint MessageMatcher::fingerprint(const Message& message,
                                                        std::uint64_t position,
                                                        bool with_properties) {
    return {position, message.body.size(), checksum(message.body),
            with_properties ? std::optional(digest_properties(message)) : std::nullopt};
}

MessageMatcher::Key MessageMatcher::key_of(const Fingerprint& message) {
    return {message.body.bytes,
            message.properties ? std::optional(message.properties->bytes) : std::nullopt};
}

MessageMatcher::Fingerprint MessageMatcher::expect(const Message& message,
                                                   std::uint64_t position) const {
    return fingerprint(message, position, with_properties_ && !message.stored);
}

// The first ready message from `position` on.
void MessageMatcher::load_ready(std::uint64_t position) {
    for (next_ready_.reset(); position < ready_end_ && !next_ready_; ++position) {
        const auto message = read_(position);
        if (message.state == MessageState::ready) {
            next_ready_ = expect(message, position);
        } else {
            requeued_.emplace(key_of(expect(message, position)), position);
        }
    }
}

// The ready message has precedence: a requeued one that equals it can still match later.
bool MessageMatcher::take(const Key& key) {
    if (next_ready_ && key_of(*next_ready_) == key) {
        load_ready(next_ready_->position + 1);
        return true;
    }
    const auto requeued = requeued_.find(key);
    if (requeued == requeued_.end()) {
        return false;
    }
    requeued_.erase(requeued);
    return true;
}

}  // namespace hot_backup
