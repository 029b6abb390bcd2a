#include "sidecar/cli/transfer/restore_progress.hpp"

namespace hot_backup {

void RestoreProgress::begin(const std::vector<PlannedQueue>& queues) {
    for (const auto& queue : queues) {
        places_.emplace(queue.move.from, Place{places_.size() + 1, total_});
        if (const auto counted = counts_.find(queue.move.from); counted != counts_.end()) {
            total_ += counted->second.messages;
        } else {
            all_counted_ = false;
        }
    }
}

void RestoreProgress::turn_to(const PlannedQueue& queue) {
    current_ = &queue;
    task_ = "deliver to " + queue.move.to.name;
    offset_.reset();
    const auto place = places_.find(queue.move.from);
    if (place == places_.end() || places_.size() == 1) {
        return;
    }
    const auto queues = std::to_string(places_.size());
    if (all_counted_) {
        task_ = "deliver to " + queues + " queues";
        offset_ = place->second.messages_before;
    } else {
        task_ += " (" + std::to_string(place->second.number) + " of " + queues + ')';
    }
}

void RestoreProgress::show(const PlannedQueue& queue, WorkDone work, Output& output) {
    if (&queue != current_) {
        turn_to(queue);
    }
    output.show_long_work(task_, offset_ ? WorkDone::messages(*offset_ + work.done, total_) : work);
}

}  // namespace hot_backup
