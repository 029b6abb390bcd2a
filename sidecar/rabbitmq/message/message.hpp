// Message: as an AMQP 0-9-1 consumer sees it, with the stored form where that holds more.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace hot_backup {

// Where a message was in its queue at the instant.
enum class MessageState {
    ready,           // or delivered, where the queue's files do not tell them apart
    unacknowledged,  // held by a consumer
    dead_letter,     // waiting for its dead letter target to confirm it
    delayed,         // waiting for a retry
};

// The bytes in which a broker stored a message.
struct StoredForm {
    enum class Encoding {
        term,    // of a classic or quorum queue: an external term, with its version byte
        record,  // of a stream: AMQP 1.0 sections, or whatever a stream client has sent
    };
    Encoding encoding = Encoding::term;
    std::string bytes;
};

struct Message {
    std::string exchange;
    std::string routing_key;
    std::string properties;  // message_properties.hpp
    std::string body;
    std::optional<StoredForm> stored = {};  // none: the fields above hold all of it
    MessageState state = MessageState::ready;

    std::size_t size() const noexcept {
        return exchange.size() + routing_key.size() + properties.size() + body.size();
    }
};

}  // namespace hot_backup
