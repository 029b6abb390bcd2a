// Message: as an AMQP 0-9-1 consumer sees it, with the stored form where that holds more.
#pragma once

#include "sidecar/rabbitmq/message/stream_chunk_data.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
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

// Where a message is in its stream.
struct StreamPlace {
    std::uint64_t offset = 0;
    std::uint64_t time = 0;  // of its chunk, in milliseconds since 1970
    std::shared_ptr<const StreamChunkData> chunk = {};
};

struct Message {
    std::string exchange;
    std::string routing_key;
    std::string properties;  // message_properties.hpp
    std::string body;
    std::optional<StoredForm> stored = {};  // none: the fields above hold all of it
    MessageState state = MessageState::ready;
    // When the broker received it, in milliseconds since 1970. Classic and quorum queues record
    // that from RabbitMQ 3.13 on.
    std::optional<std::uint64_t> received = {};
    std::optional<StreamPlace> in_stream = {};  // only the queue readers know it
    // In milliseconds since 1970: when its TTL ends, if the queue's files record that, and when it
    // entered this queue, if that may be later than `received`.
    std::optional<std::uint64_t> expires = {};
    std::optional<std::uint64_t> enqueued = {};
    bool restarts_ttl = false;  // the broker has discarded it, so its old deadline is void

    std::size_t size() const noexcept {
        return exchange.size() + routing_key.size() + properties.size() + body.size();
    }
};

}  // namespace hot_backup
