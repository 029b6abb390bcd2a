// Log pattern: whether `message_log.queues` selects a queue, or `undo_log.exclude` leaves it out.
// As in the plugin, a queue whose name exceeds the match limit is recorded by both logs.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

bool is_logged_by(const std::string& pattern, const QueueName& queue);
// An empty pattern excludes nothing.
bool is_excluded_by(const std::string& pattern, const QueueName& queue);

}  // namespace hot_backup
