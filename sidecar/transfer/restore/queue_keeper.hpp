// Queue keeper: prevents target queues from expiring while a restore delivers messages.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

#include <chrono>
#include <optional>
#include <vector>

namespace hot_backup {

// Over AMQP it cannot renew a quorum queue.
class QueueKeeper {
public:
    QueueKeeper(TransferTarget& target, const TransferPlan& plan);

    // Call it often. It renews the queues several times within the shortest expiry period.
    void keep();

private:
    using Clock = std::chrono::steady_clock;

    TransferTarget& target_;
    std::vector<QueueName> queues_;
    std::optional<std::chrono::milliseconds> pause_;  // none: no queue needs renewal
    Clock::time_point next_;
};

}  // namespace hot_backup
