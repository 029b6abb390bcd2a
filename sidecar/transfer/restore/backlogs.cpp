#include "sidecar/transfer/restore/backlogs.hpp"

#include "sidecar/base/plural.hpp"

namespace hot_backup {

void check_backlogs(const TransferPlan& plan, const Journal& journal, NonEmptyPolicy policy,
                    RestoreListener& listener, const Poll& poll) {
    auto queues = plan.queues;
    std::erase_if(queues, [&](const PlannedQueue& queue) {
        return !queue.there || queue.there->messages == 0 || journal.find(queue.move.to).sent > 0;
    });
    if (queues.empty() || policy == NonEmptyPolicy::only_missing) {
        return;
    }
    if (policy == NonEmptyPolicy::refuse) {
        const auto others = queues.size() - 1;
        throw Error(ErrorCode::failed,
                    describe_backlog(queues.front()) +
                        (others == 0 ? "" : ", and so have " + plural(others, "other", "others")),
                    "Nothing was restored. Use --missing to restore only missing messages. Without "
                    "--if-empty (rabbitmqctl: with --append) all messages are appended.");
    }
    for (const auto& queue : queues) {
        listener.appending_to(queue);
    }
    if (policy == NonEmptyPolicy::ask && !listener.confirm_append(poll)) {
        throw Error(ErrorCode::failed, "cancelled: nothing was restored",
                    "Use --missing to avoid duplicates, or --as to restore under another name.");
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
