// Queue survey: decides for each queue of a restore whether the queue readers or a booted broker
// give its messages, before anything is declared.
#pragma once

#include "sidecar/transfer/transfer.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct QueueSurvey {
    std::map<QueueName, QueueCounts> readable;  // from their files
    std::map<QueueName, std::string> to_boot;   // with the reason
    std::vector<UnreadableQueue> unreadable;
};

// `journal`, if there is one, keeps a queue that was begun from a booted broker with that.
// `boot`: only unfinished and lost queues are surveyed, since a broker cannot tell them apart.
QueueSurvey survey_queues(const TransferPlan& plan, BackupQueues& files, const Journal* journal,
                          bool boot);

// The queues of the plan that needed the sandbox, which failed with `error`.
std::vector<UnreadableQueue> unreadable_without_boot(const TransferPlan& plan, const Error& error);

// Error usage: the journal has a queue that was begun from its files.
void require_none_from_files(const TransferPlan& plan, const Journal& journal);

// Whether a broker has to be booted for a queue of the plan, or for delayed messages.
bool needs_boot(const TransferPlan& plan);

}  // namespace hot_backup
