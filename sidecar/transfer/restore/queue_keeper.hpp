// Keeps queues that expire from doing so while they, and others, get their messages.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

#include <chrono>
#include <optional>
#include <vector>

namespace hot_backup {

// RabbitMQ has no means for quorum queues, but to consume from them.
class QueueKeeper {
public:
    QueueKeeper(TransferTarget& target, const TransferPlan& plan);

    // To be called often: asks for the queues a few times before the first would expire.
    void keep();

private:
    using Clock = std::chrono::steady_clock;

    TransferTarget& target_;
    std::vector<QueueName> queues_;
    std::optional<std::chrono::milliseconds> pause_;  // none: there are no such queues
    Clock::time_point next_;
};

}  // namespace hot_backup
