// Live definitions: declares them and looks at queues through the plugin, in a target or a sandbox.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/definitions/drop_limits.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct Refusal {
    std::size_t number = 0;  // the place of the declaration
    std::string reason;
};

// Dependencies must come first. One that is refused concerns no other, but for what needs it.
std::vector<Refusal> declare(Broker& broker, const std::vector<erlang::Term>& declarations);
// The same for any operation that takes `definitions` and answers with `refused`.
std::vector<Refusal> submit_definitions(Broker& broker, const std::string& operation,
                                        const std::vector<erlang::Term>& declarations);

// What is in a queue now, and who waits for it.
struct Occupancy {
    std::uint64_t messages = 0;
    std::uint64_t consumers = 0;
    std::uint64_t bytes = 0;  // of the ready messages' bodies, or of a stream's segments
    bool is_stream = false;
    DropLimits limits = {};
    bool limits_assumed = false;  // the target does not report `limits` and `bytes`
};

// In the order of the queues. Nothing of one that does not say.
std::vector<std::optional<Occupancy>> look_at_queues(Broker& broker,
                                                     const std::vector<QueueName>& queues);

// Begins their time until they expire anew, where RabbitMQ lets it.
void keep_queues(Broker& broker, const std::vector<QueueName>& queues);

}  // namespace hot_backup
