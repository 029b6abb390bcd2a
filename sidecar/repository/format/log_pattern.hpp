// Log pattern: whether `message_log.queues` selects a queue.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

// As in the plugin, a name that exceeds the match limit is selected.
bool is_logged_by(const std::string& pattern, const QueueName& queue);

}  // namespace hot_backup
