#include "sidecar/transfer/restore/backlogs.hpp"

#include "sidecar/base/plural.hpp"

namespace hot_backup {

void check_backlogs(const TransferPlan& plan, const Journal& journal, NonEmptyPolicy policy,
                    RestoreListener& listener) {
    auto queues = plan.queues;
    std::erase_if(queues, [&](const PlannedQueue& queue) {
        return !queue.there || queue.there->messages == 0 || journal.find(queue.move.to).sent > 0;
    });
    if (queues.empty() || policy == NonEmptyPolicy::only_missing ||
        policy == NonEmptyPolicy::only_new) {
        return;
    }
    if (policy == NonEmptyPolicy::refuse) {
        const auto others = queues.size() - 1;
        throw Error(
            ErrorCode::failed,
            describe_backlog(queues.front()) +
                (others == 0 ? "" : ", and so have " + plural(others, "other", "others")),
            "Nothing was restored. Without --if-empty, the messages that it lacks are added.");
    }
    for (const auto& queue : queues) {
        listener.appending_to(queue);
    }
}

std::string describe_backlog(const PlannedQueue& queue) {
    const auto consumers = queue.there->consumers;
    return describe(queue.move.to) + " has " +
           plural(queue.there->messages, "message", "messages") +
           (consumers == 0 ? "" : " and " + plural(consumers, "consumer", "consumers")) +
           " already";
}

}  // namespace hot_backup
