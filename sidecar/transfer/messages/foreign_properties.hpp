// Foreign properties: converts message properties from the JSON of other tools to ours.
// docs/reference/message-rules.md, "Import from other tools".
//
// Those tools write headers as plain JSON, so AMQP types are lost. Only what can be recognized is
// converted back: strings that are not UTF-8, and the fields of x-death, which clients cast.
#pragma once

#include "sidecar/base/json.hpp"

namespace hot_backup {

// `properties` as the management API prints them. Invalid values are left for the caller to reject.
OrderedJson from_management_properties(OrderedJson properties);

// A message without its body, from a msg-NNNN-headers+properties.json of rabbitmq-dump-queue. Error
// failed: the file has another shape.
OrderedJson from_dump_metadata(const OrderedJson& metadata);

// The management API prints a null header value as "undefined". Returns how many it has replaced.
std::uint64_t restore_nulls(OrderedJson& headers);

// A message of rabtap, without its body. Error failed: it has an unknown field.
OrderedJson from_rabtap_message(const OrderedJson& saved);

}  // namespace hot_backup
