#include "sidecar/transfer/restore/queue_survey.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Whether the journal records a partial delivery of the queue from this kind of source.
bool was_begun(const Journal& journal, const PlannedQueue& queue, bool from_files) {
    const auto entry = journal.find(queue.move.to);
    return !queue.to_declare && entry.sent > 0 && !entry.done && entry.from_files == from_files;
}

void require_none_from_files(const TransferPlan& plan, const Journal& journal) {
    for (const auto& queue : plan.queues) {
        if (was_begun(journal, queue, true)) {
            throw Error(ErrorCode::usage,
                        "the restore of " + describe(queue.move.to) +
                            " was started without --boot, which may change the message order",
                        "Resume it without --boot, or add --missing.");
        }
    }
}

}  // namespace

std::vector<QueueName> names_in_backup(const std::vector<PlannedQueue>& queues) {
    std::vector<QueueName> names;
    names.reserve(queues.size());
    for (const auto& queue : queues) {
        names.push_back(queue.move.from);
    }
    return names;
}

QueueSurvey survey_queues(const TransferPlan& plan, BackupQueues& files, const Journal* journal,
                          bool boot) {
    if (boot && journal != nullptr) {
        require_none_from_files(plan, *journal);
    }
    files.expect_order(names_in_backup(plan.queues));
    QueueSurvey survey;
    for (const auto& queue : plan.queues) {
        const auto& name = queue.move.from;
        if (boot && !files.lacks_part(name) && files.lifecycle(name) == Lifecycle::present) {
            continue;
        }
        if (journal != nullptr && was_begun(*journal, queue, false)) {
            survey.to_boot[name] = "its interrupted restore read it from a booted broker";
            continue;
        }
        try {
            survey.readable[name] = files.open_ahead(name);
        } catch (const UnsupportedQueue& unsupported) {
            survey.to_boot[name] = unsupported.what();
        } catch (const MembersNeeded& needed) {
            survey.unreadable.emplace(name, needed);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
                throw;
            }
            survey.unreadable.emplace(name, error);
        }
    }
    return survey;
}

std::vector<QueueName> QueueSurvey::sandbox_queues(const TransferPlan& plan) const {
    std::vector<QueueName> queues;
    for (const auto& queue : plan.queues) {
        if (!readable.contains(queue.move.from)) {
            queues.push_back(queue.move.from);
        }
    }
    for (const auto& delayed : plan.delayed) {
        if (!delayed.copy.name.empty()) {
            queues.push_back(delayed.copy);
        }
    }
    return queues;
}

bool QueueSurvey::needs_boot(const TransferPlan& plan) const {
    return !sandbox_queues(plan).empty() ||
           std::ranges::any_of(plan.delayed, [](const DelayedMessages& delayed) {
               return delayed.wanted && delayed.messages != 0;
           });
}

}  // namespace hot_backup
