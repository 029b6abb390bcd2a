// A message as the JSON object that `messages` prints and `import` reads: docs/messages.md.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/transfer/body_directory.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// An object with those that it has. Error failed: these are none.
OrderedJson properties_json(std::string_view properties);

// `number`: its place in the queue, from 1 on. `bodies`: where its body goes, under that number;
// none: it is in the object. Errors as of BodyDirectory, and when it has no such properties.
OrderedJson message_json(std::uint64_t number, const Message& message, const BodyDirectory* bodies);

// What the line says, and for what it leaves out: the default exchange, the name of `queue` for a
// routing key, and properties that let it outlive a restart. Nothing of an empty line, and of those
// that `messages --json` prints besides. Error failed: that is no message, or one that RabbitMQ
// takes from nobody; or the line says what has ended the messages. A line that was edited loses its
// stored form, and is counted in `edited`.
std::optional<Message> read_message(const std::string& line, const std::string& queue,
                                    const BodyDirectory* bodies, std::uint64_t* edited = nullptr);

}  // namespace hot_backup
