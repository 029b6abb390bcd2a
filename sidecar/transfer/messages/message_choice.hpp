// Which messages of a queue are meant: by their place in it, and by what is in them.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// Places in a queue, both included. The first message has number 1.
struct NumberRange {
    std::uint64_t first = 1;
    std::uint64_t last = 1;
};

struct MessageChoice {
    std::vector<NumberRange> numbers;  // in their order, apart from each other; none: all
    std::string text;  // is in the body, the properties or the headers; empty: whatever is there

    bool is_all() const noexcept { return numbers.empty() && text.empty(); }
};

// The same for the same choice, whatever its order was; empty for all messages.
std::string to_text(const MessageChoice& choice);

// "3,7,10-20", in any order. Nothing when that is not what it is.
std::optional<std::vector<NumberRange>> parse_numbers(const std::string& text);

bool has_text(const Message& message, const std::string& text);

// Reads a queue and gives what was chosen of it.
class ChosenMessages final : public MessageSource {
public:
    // `poll` is called now and then while messages are passed over. All outlive the object.
    ChosenMessages(MessageSource& reader, const MessageChoice& choice, std::function<void()> poll);

    // The next one; nothing when there are no more. Errors as of MessageSource::next().
    std::optional<Message> next() override;
    // Of the one that next() gave. Behind the end, of the last one of the queue that was read.
    std::uint64_t number() const noexcept { return number_; }

private:
    MessageSource& reader_;
    const MessageChoice& choice_;
    std::function<void()> poll_;
    std::uint64_t number_ = 0;
    std::size_t range_ = 0;  // the first one that does not end before the message
};

}  // namespace hot_backup
