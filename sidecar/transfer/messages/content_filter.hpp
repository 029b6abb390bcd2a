// Content filter: tests a message against all conditions of a MessageChoice except its numbers.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"
#include "sidecar/transfer/messages/topic_pattern.hpp"

namespace hot_backup {

struct FilterVerdict {
    bool matches = false;
    // Why the verdict may be wrong, as the continuation of "3 messages". Usually empty.
    std::string caveat = {};

    bool is_clear_miss() const noexcept { return !matches && caveat.empty(); }
};

struct MatchExcerpt {
    std::string body;            // decoded text around the match, or the start of the body
    std::size_t body_bytes = 0;  // the size of the entire decoded body
    std::string field = {};      // "header id: 7", if the text is only outside the body
};

// Not thread-safe. Matching may throw MatchLimitExceeded.
class ContentFilter {
public:
    // Error usage: a condition is invalid.
    explicit ContentFilter(MessageChoice choice);

    FilterVerdict test(const Message& message) const;
    // Returns an excerpt of a message, which must match the filter.
    MatchExcerpt excerpt(const Message& message) const;

private:
    struct HeaderCondition {
        TextMatcher name;
        TextMatcher value;
    };
    struct PropertyCondition {
        std::string name;
        TextMatcher value;
    };

    bool has_fields(const Message& message) const;
    FilterVerdict test_id(const Message& message) const;
    FilterVerdict test_text(const Message& message) const;
    std::optional<std::string> find_in_fields(const Message& message) const;

    MessageChoice choice_;
    std::optional<TextMatcher> text_;
    bool text_is_verbatim_ = false;  // it can only match bytes of the encoded properties
    std::vector<HeaderCondition> headers_;
    std::vector<PropertyCondition> properties_;
    std::optional<TopicPattern> routing_key_;
};

// Selects a message that has neither a number nor an ID, by its content and its time of arrival.
std::string selection_digest(const Message& message);

// Tests that reject only clear misses. None if the choice has no condition on the content.
MakeMessageTest message_tests(const MessageChoice& choice);

// Throws like the constructor, so that a command can fail before it starts.
void validate_filter(const MessageChoice& choice);

}  // namespace hot_backup
