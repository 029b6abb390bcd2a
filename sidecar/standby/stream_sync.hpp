// Stream sync: extends a stream of the standby to that of a backup, with its consumers' offsets.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/standby/queue_change.hpp"
#include "sidecar/transfer/target/delivery.hpp"

namespace hot_backup {

struct StreamSyncOptions {
    std::string backup_version;  // of RabbitMQ
    // An earlier run may have been interrupted, or the standby restarted: trust nothing.
    bool verify = false;
    std::function<void()> before_change;
    std::function<void()> recreate;  // deletes the standby's stream, and declares it again
    AlarmListener blocked = {};
};

// Can be repeated after any interruption, and with an earlier backup. `standby` has the lock.
// Throws UnsupportedQueue, and Error.
QueueChange sync_stream(Broker& standby, BackupQueues& backup, const QueueName& stream,
                        const StreamSyncOptions& options);

}  // namespace hot_backup
