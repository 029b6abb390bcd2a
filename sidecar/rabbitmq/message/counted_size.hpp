// Counted size: what a classic or quorum queue counts of a message against max-length-bytes.
#pragma once

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

namespace hot_backup {

struct CountedSize {
    std::uint64_t payload = 0;   // of AMQP 1.0, including its properties
    std::uint64_t metadata = 0;  // only quorum queues count it, from RabbitMQ 4.3

    std::uint64_t total(bool with_metadata) const {
        return payload + (with_metadata ? metadata : 0);
    }
};

// Of a container or a basic_message; nothing if its form is unknown.
std::optional<CountedSize> counted_size_of_term(erlang::TermView message);

// An upper bound for a message to be delivered, because the target may or may not accept its stored
// form.
std::uint64_t counted_size_bound(const Message& message, bool with_metadata);

}  // namespace hot_backup
