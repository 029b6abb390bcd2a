// A message as the JSON object that `messages` prints and `import` reads: docs/messages.md.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/transfer/messages/body_directory.hpp"
#include "sidecar/transfer/messages/message_tree.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace hot_backup {

// `number`: the position in the queue, from 1. The body is written to `bodies` under that number,
// or inline if `bodies` is null. Throws like BodyDirectory, and for malformed properties.
std::string message_line(std::uint64_t number, const Message& message, const BodyDirectory* bodies);

struct InputChanges {
    std::uint64_t edited = 0;  // messages that have lost their stored form
    std::uint64_t nulls = 0;   // header values that the management API printed as "undefined"
};

// Reads one JSON object, in our format, the management API's or rabtap's. The defaults are the
// default exchange, `queue` as the routing key, and, without "properties", persistence. Returns
// nothing for the other lines of `messages --json`. An edited message loses its stored form. Error
// failed: the message is invalid or truncated, or the object reports an error.
std::optional<Message> read_message(const std::string& text, const std::string& queue,
                                    const BodyDirectory* bodies, InputChanges* changes = nullptr,
                                    PropertyLimit limit = {});

// The same for a message of rabbitmq-dump-queue. `metadata`: the text of its JSON file, if any.
Message read_dumped_message(std::string body, const std::optional<std::string>& metadata,
                            const std::string& queue, PropertyLimit limit = {});

// The same for rabtap, whose raw format has the body in a separate file.
Message read_rabtap_files(const std::string& metadata, std::optional<std::string> body,
                          const std::string& queue, PropertyLimit limit = {});

}  // namespace hot_backup
