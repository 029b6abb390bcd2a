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

// Keeps other restores of missing messages away from the queue until the session ends, and waits
// for what an interrupted restore had in flight. Error locked: another restore is at work on it.
void lock_live_queue(Broker& target, const QueueName& queue);

// The exact ones of all messages in the queue, ready or unacknowledged; none if it does not exist.
// They are comparable with those of a backup of RabbitMQ `backup_version`. Error failed: names the
// queue.
std::deque<Fingerprint> read_fingerprints(Broker& target, const QueueMove& queue,
                                          const AnyQueueType& type,
                                          const std::string& backup_version);

// The same for --missing, by stable identity if the queue's node supports that. `booted`: the
// backup is read from a booted broker. Error failed: also if the node does not support `key`.
LiveMessages read_live_messages(Broker& target, const QueueMove& queue, const AnyQueueType& type,
                                const std::string& backup_version,
                                const std::optional<MessageKey>& key, bool booted);

}  // namespace hot_backup
