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
    std::string_view bare;  // from the properties on: what no broker may change
    bool has_delivery_annotations = false;

    // Error failed: the bytes are no message.
    static Amqp10Message read(std::string_view bytes);

    std::string body(RabbitmqVersion version) const;
    // What the sections say. The annotations of a container are not applied.
    BasicProperties basic_properties(RabbitmqVersion version) const;
    // Whether it has only what a broker before 3.13 wrote for an AMQP 0-9-1 publisher.
    bool is_legacy_basic() const;
};

}  // namespace hot_backup
