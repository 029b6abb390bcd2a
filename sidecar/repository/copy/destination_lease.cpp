#include "sidecar/repository/copy/destination_lease.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using std::chrono::milliseconds;

// More than the default interval of continuous backups.
constexpr milliseconds longest_idle_time = std::chrono::seconds(15);
// More than a waiting writer's longest pause.
constexpr milliseconds shortest_rest = std::chrono::minutes(1);
constexpr milliseconds longest_rest = std::chrono::hours(1);

}  // namespace

bool DestinationLease::append(const Repository& source, const LeasedAppend& request) {
    const std::lock_guard guard(mutex_);
    auto held = std::move(held_);
    if (!held || held->destination != request.destination || held->group != request.group) {
        held.reset();
        held = std::make_unique<Held>(request.destination, request.group, request.open());
    }
    const auto lock_target = [&] {
        if (!held->lock) {
            held->lock = request.lock(*held->target, standing_share(request.group));
        }
        return held->lock;
    };
    if (!append_copy(source, *held->target,
                     {request.parent, request.ids, lock_target, &held->memory})) {
        return false;
    }
    used_at_ = clock_();
    if (held->lock->is_standing() && used_at_ >= rested_at_) {
        if (held->lock->is_wanted()) {
            begin_rest();
        } else {
            held_ = std::move(held);
        }
    }
    return true;
}

// A writer that asks again at once is the schedule of another broker. Each time that it has to ask,
// its copy is late, so the rest grows.
void DestinationLease::begin_rest() {
    const bool is_asked_again = rest_.count() > 0 && used_at_ < rested_at_ + shortest_rest;
    rest_ = is_asked_again ? std::min(2 * rest_, longest_rest) : shortest_rest;
    rested_at_ = used_at_ + rest_;
}

bool DestinationLease::is_kept() const {
    const std::lock_guard guard(mutex_);
    return held_ != nullptr;
}

void DestinationLease::release() {
    const std::lock_guard guard(mutex_);
    held_.reset();
}

void DestinationLease::release_if_idle() {
    const std::lock_guard guard(mutex_);
    if (clock_() - used_at_ >= longest_idle_time) {
        held_.reset();
    }
}

}  // namespace hot_backup
