// Stored forms: converts the bytes that a queue stored to what an AMQP 0-9-1 consumer would get.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

#include <cstddef>
#include <optional>
#include <string_view>

namespace hot_backup {

// `term` is an external term of a classic or quorum queue; more bytes may follow it. `version` is
// that of the broker. Error failed: the form is unknown.
Message message_of_term(std::string_view term, RabbitmqVersion version);

// `record` is one message of the stream `queue`. If it is not valid AMQP 1.0, its bytes become the
// body.
Message message_of_record(std::string_view record, std::string_view queue, RabbitmqVersion version);

// The annotation x-stream-filter-value of a stream's message.
std::optional<std::string> filter_value_of_record(std::string_view record);

// Returns "record", or a container's module name; empty if the term is not a container.
std::string_view form_name(const StoredForm& stored);

// Resets the headers that consumers have set through annotations to what the publisher sent.
void undo_annotations(const StoredForm& stored, MessageHeaders& headers);

// The offset of `body` in the stored form, if it is stored contiguously.
std::optional<std::size_t> find_body(const StoredForm& stored, std::string_view body);

}  // namespace hot_backup
