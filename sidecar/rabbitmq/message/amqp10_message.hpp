// AMQP 1.0 message: splits it into sections, and converts it to AMQP 0-9-1 as RabbitMQ does.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/rabbitmq/message/amqp10_value.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The first release that stores messages in containers.
inline constexpr RabbitmqVersion containers_version{3, 13, 0};

// Views the bytes that it was read from. An absent section is a null.
struct Amqp10Message {
    Amqp10Value header;
    Amqp10Value annotations;
    Amqp10Value properties;
    Amqp10Value application_properties;
    std::vector<std::string_view> data;  // the content of the data sections
    std::string_view encoded_body;       // all body sections
    std::string_view body_and_footer;
    std::string_view bare;  // the immutable part, from the properties on
    bool has_delivery_annotations = false;

    // Error failed: the bytes are not a valid message.
    static Amqp10Message read(std::string_view bytes);

    std::string body(RabbitmqVersion version) const;
    // Derives the properties from the sections, without applying a container's annotations.
    BasicProperties basic_properties(RabbitmqVersion version) const;
    // Whether the message has only fields that brokers before 3.13 wrote for AMQP 0-9-1 clients.
    bool is_legacy_basic() const;
};

}  // namespace hot_backup
