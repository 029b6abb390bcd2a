// Lossless conversion of message properties to and from JSON: docs/messages.md, "Message format".
#pragma once

#include "sidecar/base/json.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The property names, in wire order.
const std::vector<std::string>& basic_property_names();

// An object with the properties that are set. Error failed: the bytes are malformed.
OrderedJson properties_json(std::string_view properties);
// A null property is not set. Error failed: one is unknown, or RabbitMQ would reject its value.
std::string properties_bytes(const OrderedJson& json);

// Whether delivery_mode is 2.
bool is_persistent(std::string_view properties);

}  // namespace hot_backup
