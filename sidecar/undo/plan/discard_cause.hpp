// Discard cause: whether the setting that removed an event's messages would remove them again.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/transfer/definitions/queue_settings.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

DiscardLimits discard_limits_of(const QueueSettings& settings);

struct CauseInForce {
    // The policies and operator policies that set it, and the queue itself for an argument.
    std::vector<DefinitionKey> sources = {};
    std::string text = {};  // "policy limit in vhost / still sets max-length to 10"
    // Removes all sources. Empty if one is an argument, which only --as avoids.
    std::string command = {};
};

// `event` is an Episode::whole. `live` has the queue and the policies, as they will be when the
// messages are delivered. A deletion has a cause if it is marked as an expiry, and a policy still
// sets `expires`. The delivery limit, a message's own TTL and a queue's own expiry are never
// reported: they start again.
std::optional<CauseInForce> find_cause_in_force(const RemovalEvent& event,
                                                const DefinitionSet& live);

}  // namespace hot_backup
