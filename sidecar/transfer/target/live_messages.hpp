// Live messages: asks the target what one of its queues holds now: docs/internals/protocol.md,
// "Reading a live queue".
#pragma once

#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/transfer/messages/missing_messages.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <deque>
#include <string>

namespace hot_backup {

// Error usage: the target is reached without the plugin, which the functions below need.
void require_live_messages(TransferTarget& target);

// Locks the queue against other restores of missing messages until the session ends, and waits for
// an interrupted restore's in-flight messages. Error locked: another restore holds the lock.
void lock_live_queue(Broker& target, const QueueName& queue);

// Returns the exact fingerprints of all ready and unacknowledged messages; empty if the queue does
// not exist. They are comparable with those of a backup of RabbitMQ `backup_version`. Error failed:
// names the queue.
std::deque<Fingerprint> read_fingerprints(Broker& target, const QueueMove& queue,
                                          const AnyQueueType& type,
                                          const std::string& backup_version);

// The same for --missing, by stable identity. `booted`: the backup is read from a booted broker.
LiveMessages read_live_messages(Broker& target, const QueueMove& queue, const AnyQueueType& type,
                                const std::string& backup_version,
                                const std::optional<MessageKey>& key, bool booted);
LiveMessages read_live_messages(Broker& target, const QueueMove& queue, const AnyQueueType& type,
                                const std::string& backup_version, const IdentityRules& rules);

}  // namespace hot_backup
