#include "sidecar/transfer/restore/queue_keeper.hpp"

#include <algorithm>

namespace hot_backup {

QueueKeeper::QueueKeeper(TransferTarget& target, const TransferPlan& plan) : target_(target) {
    for (const auto& queue : plan.queues) {
        if (queue.settings.expires) {
            queues_.push_back(queue.move.to);
            pause_ =
                std::min(pause_.value_or(*queue.settings.expires / 3), *queue.settings.expires / 3);
        }
    }
}

void QueueKeeper::keep() {
    if (pause_ && Clock::now() >= next_) {
        target_.keep_queues(queues_);
        next_ = Clock::now() + *pause_;
    }
}

}  // namespace hot_backup
