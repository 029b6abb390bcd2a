// Inert rules: keep a standby from dropping or moving messages. docs/reference/standby-rules.md, "A
// standby is inert".
//
// Dead lettering, delivery limits and queue expiry are held back where a policy sets them. A TTL
// cannot be: RabbitMQ stamps it on arrival, and a message without one keeps all later messages from
// expiring. Neither can arguments. So a queue that could drop messages is deferred: it stays empty
// until the promotion.
#pragma once

#include "sidecar/transfer/definitions/queue_settings.hpp"

namespace hot_backup {

// A queue of the backup, as the standby has it.
struct StandbyQueue {
    AnyQueueType type;
    bool prioritized = false;  // it may deliver messages of a higher priority first
    DropLimits limits = {};
    bool has_dead_letter_argument = false;
    bool has_delivery_limit = false;
    bool expires = false;
    bool can_delay_retries = false;  // of the messages that a follower has held

    // `policies` and `rabbitmq_version` are those of the standby.
    static StandbyQueue of(const QueueName& name, const Definition& queue,
                           const QueuePolicies& policies, const std::string& rabbitmq_version);

    bool can_drop_messages() const;
    bool must_be_deferred(std::uint64_t messages) const;
    // How often RabbitMQ may requeue the messages that a follower holds.
    unsigned spare_returns() const;
};

// In each vhost with a policy that must be held back, replaces all policies of that kind by inert
// stand-ins. These have other names and the lowest priorities, so they never override an original,
// even if an export of the standby is imported after the promotion. Returns the originals.
DefinitionSet hold_policies_back(DefinitionSet& definitions);
bool is_stand_in(const DefinitionKey& key);

}  // namespace hot_backup
