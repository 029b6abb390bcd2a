// The definitions of a live broker: what it has now, and declaring what it lacks.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/transfer/definition_set.hpp"
#include "sidecar/transfer/missing_definitions.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// By a checkpoint of the broker's metadata, which is held in memory as a whole.
DefinitionSet read_definitions(Broker& broker, const DefinitionScope& scope);

DefinitionRules read_definition_rules(Broker& broker);

struct Refusal {
    std::size_t number = 0;  // the place of the declaration
    std::string reason;
};

// Declares one after the other. One that is refused concerns no other, but for what needs it.
std::vector<Refusal> declare(Broker& broker, const std::vector<erlang::Term>& declarations);

// What is in a queue now, and who waits for it.
struct Occupancy {
    std::uint64_t messages = 0;
    std::uint64_t consumers = 0;
};

// In the order of the queues. Nothing of one that does not say.
std::vector<std::optional<Occupancy>> look_at_queues(Broker& broker,
                                                     const std::vector<QueueName>& queues);

// Begins their time until they expire anew, where RabbitMQ lets it.
void keep_queues(Broker& broker, const std::vector<QueueName>& queues);

}  // namespace hot_backup
