// Redelivery: marks the restored messages that consumers held at a deletion as redelivered.
//
// RabbitMQ sets that flag only on a message that was delivered and returned. So the messages are
// taken from the head of the queue, and go back when the session ends. A quorum queue would count
// that against its delivery limit, and is left alone.
#pragma once

#include "sidecar/transfer/target/transfer_target.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// Call it once `messages` are in the classic queue, and end the session afterwards. Returns false
// if the queue has consumers, or too many other messages before the held ones.
bool mark_as_redelivered(TransferTarget& target, const QueueName& queue,
                         const RemovedMessages& messages);

}  // namespace hot_backup
