#include "sidecar/undo/plan/redelivery.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/target/held_messages.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// The messages before the held ones are marked too, which AMQP allows.
constexpr std::uint64_t most_other_messages = 1000;
constexpr std::uint64_t messages_per_take = 500;

}  // namespace

bool mark_as_redelivered(TransferTarget& target, const QueueName& queue,
                         const RemovedMessages& messages) try {
    const auto& held = messages.held;
    const auto most_taken = held.count + most_other_messages;
    const auto live = target.look_at_queues({queue}).at(0);
    if (!live || live->consumers > 0 || live->messages < messages.count || held.end > most_taken) {
        return false;
    }
    const auto deleted = std::chrono::ceil<std::chrono::milliseconds>(messages.result.to);
    const auto is_restored = [&](const TakenMessage& message) {
        return std::cmp_less_equal(message.received, deleted.time_since_epoch().count());
    };
    std::uint64_t taken = 0;
    std::uint64_t restored = 0;
    while (restored < held.end && taken < most_taken) {
        const auto count = std::min(held.end - restored, messages_per_take);
        const auto next =
            take_messages(*target.plugin(), MessageHolder::restore, queue, count, taken);
        if (next.empty()) {
            return false;
        }
        taken += next.size();
        restored += static_cast<std::uint64_t>(std::ranges::count_if(next, is_restored));
    }
    return restored == held.end;
} catch (const Error&) {
    // The messages are restored all the same, and the result says that they are not marked.
    throw_if_interrupted();
    return false;
}

}  // namespace hot_backup
