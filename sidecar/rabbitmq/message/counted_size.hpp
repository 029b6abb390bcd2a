// Counted size: the bytes of a message that count toward max-length-bytes (classic and quorum).
#pragma once

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

namespace hot_backup {

struct CountedSize {
    std::uint64_t payload = 0;   // includes the properties of an AMQP 1.0 message
    std::uint64_t metadata = 0;  // only quorum queues count it, from RabbitMQ 4.3

    std::uint64_t total(bool with_metadata) const {
        return payload + (with_metadata ? metadata : 0);
    }
};

// The counted size of a container or a basic_message; nothing if its form is unknown.
std::optional<CountedSize> counted_size_of_term(erlang::TermView message);

// An upper bound for a message to be delivered, because the target may or may not accept its stored
// form.
std::uint64_t counted_size_bound(const Message& message, bool with_metadata);

}  // namespace hot_backup
