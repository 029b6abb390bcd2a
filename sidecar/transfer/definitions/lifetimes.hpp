// Lifetimes: finds queues that are short-lived or whose messages are, so that restored data may
// disappear before anyone inspects it.
#pragma once

#include "sidecar/transfer/definitions/queue_notice.hpp"
#include "sidecar/transfer/definitions/queue_settings.hpp"

#include <vector>

namespace hot_backup {

inline constexpr const char* restarted_delays =
    "delays start again, because deadlines are not kept";

struct RestoredQueue {
    QueueName name;
    QueueSettings settings;
    bool gets_messages = true;
};

std::vector<QueueNotice> find_lifetimes(const std::vector<RestoredQueue>& queues,
                                        bool keeps_deadlines = false);

}  // namespace hot_backup
