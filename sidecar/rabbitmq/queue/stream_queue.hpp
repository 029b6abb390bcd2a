// Stream reader: the records of one replica, with batches decompressed and split.
#pragma once

#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <memory>
#include <span>

namespace hot_backup {

// `name` is that of the stream's directory, from its metadata. Reads the replica with the highest
// epoch, then offset. Throws UnsupportedQueue, and Error damaged.
std::unique_ptr<QueueContents> open_stream(std::span<DataDirectory* const> replicas,
                                           std::string_view name);

}  // namespace hot_backup
