// Dead letter paths: whether a message that is restored over AMQP, with its queue's name as the
// routing key, would still be dead-lettered into the same queues.
#pragma once

#include "sidecar/contents/dead_letter_routes.hpp"
#include "sidecar/transfer/definitions/queue_settings.hpp"

namespace hot_backup {

class DeadLetterPaths {
public:
    explicit DeadLetterPaths(const DefinitionSet& definitions);

    // From the dead letter exchange on, and through the queues that dead-letter again, as in a
    // retry loop. False if that is unknown.
    bool are_alike(const QueueName& exchange, const DeadLetterRoutes::KeyPair& keys) const;

private:
    DeadLetterRoutes routes_;
    std::map<QueueName, std::string> next_exchanges_;  // of queues whose dead letters keep the key
};

}  // namespace hot_backup
