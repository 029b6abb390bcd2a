// Message key: where an application keeps its own ID of a message, as --match-by names it.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

struct MessageKey {
    std::string header = {};  // empty: the property message_id

    // "message-id" or "header:NAME". Error usage: any other text.
    static MessageKey parse(std::string_view text);
    // The key in the syntax that parse() accepts.
    std::string text() const;

    // The message's ID: the bytes of a string or a byte array, or an integer in decimal. Nothing if
    // it is absent, empty, or of another type.
    std::optional<std::string> of(const Message& message) const;

    bool operator==(const MessageKey&) const = default;
};

}  // namespace hot_backup
