// Classic queue reader: both index versions, priorities and the shared message store.
#pragma once

#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <memory>

namespace hot_backup {

// Finds the messages that a recovery would, before it applies limits and expiry. `max_priority` is
// the queue's argument x-max-priority. `with_transient` adds the transient messages, if `data` has
// an export of the queue (transient_export.hpp). Throws UnsupportedQueue, and Error damaged.
std::unique_ptr<QueueContents> open_classic_queue(DataDirectory& data, std::string_view vhost,
                                                  std::string_view name,
                                                  std::optional<std::int64_t> max_priority,
                                                  bool with_transient = false);

// The queue's directories, one for each priority, in delivery order.
std::vector<std::string> classic_queue_directories(std::string_view vhost, std::string_view name,
                                                   std::optional<std::int64_t> max_priority);

// The directory that stores the large messages of all classic queues of the vhost.
std::string shared_store_directory(std::string_view vhost);
std::string transient_store_directory(std::string_view vhost);

}  // namespace hot_backup
