#include "sidecar/cli/transfer/occupied_queues.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/cli/confirmation.hpp"

#include <algorithm>
#include <string>

namespace hot_backup {
namespace {

std::string contents_of(const PlannedQueue& queue) {
    return printable(describe(queue.move.to)) + " has " +
           plural(queue.there->messages, "message", "messages") +
           (queue.there->consumers == 0
                ? std::string()
                : " and " + plural(queue.there->consumers, "consumer", "consumers")) +
           " already";
}

}  // namespace

std::vector<PlannedQueue> find_occupied(const TransferPlan& plan, const Journal& journal) {
    std::vector<PlannedQueue> occupied;
    std::ranges::copy_if(plan.queues, std::back_inserter(occupied), [&](const auto& queue) {
        return queue.there && queue.there->messages > 0 && journal.find(queue.move.to).sent == 0;
    });
    return occupied;
}

void ask_about_occupied(const std::vector<PlannedQueue>& queues, Output& output,
                        const std::function<void()>& poll) {
    if (queues.empty()) {
        return;
    }
    for (const auto& queue : queues) {
        output.warning(contents_of(queue) + ": the backup's messages will be appended");
        output.message({{"message_type", "occupied"},
                        {"vhost", queue.move.to.vhost},
                        {"queue", queue.move.to.name},
                        {"messages", queue.there->messages},
                        {"consumers", queue.there->consumers}});
    }
    if (is_interactive(output) &&
        !confirm("Restore anyway? Messages that are still in the queue will be duplicated.",
                 poll)) {
        throw Error(ErrorCode::failed, "cancelled: nothing was restored",
                    "Use --missing to avoid duplicates, or --as to restore under another name.");
    }
}

void refuse_occupied(const std::vector<PlannedQueue>& queues) {
    if (queues.empty()) {
        return;
    }
    throw Error(
        ErrorCode::failed,
        contents_of(queues.front()) +
            (queues.size() == 1 ? std::string()
                                : ", and so have " + plural(queues.size() - 1, "other", "others")),
        "Nothing was restored. Use --missing to restore only missing messages. Without "
        "--if-empty (rabbitmqctl: with --append) all messages are appended.");
}

}  // namespace hot_backup
