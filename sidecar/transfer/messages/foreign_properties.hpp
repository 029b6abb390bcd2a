// Foreign properties: converts message properties from the JSON of other tools to ours.
// docs/messages.md, "Import from other tools".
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

}  // namespace hot_backup
