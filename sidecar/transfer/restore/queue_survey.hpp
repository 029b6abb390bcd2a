// Queue survey: decides for each queue of a restore whether the queue readers or a booted broker
// give its messages, before anything is declared.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct QueueSurvey {
    std::map<QueueName, QueueCounts> readable;  // from their files
    std::map<QueueName, std::string> to_boot;   // with the reason
    std::map<QueueName, Error> unreadable;

    // The queues to read from a sandbox, including its copies of delayed messages.
    std::vector<QueueName> sandbox_queues(const TransferPlan& plan) const;
    bool needs_boot(const TransferPlan& plan) const;
};

std::vector<QueueName> names_in_backup(const std::vector<PlannedQueue>& queues);

// A queue that `journal` (optional) records as begun from a booted broker keeps that source. With
// `boot`, only unfinished and lost queues are surveyed, since a broker cannot tell them apart.
// Error usage: `boot` is set, but the journal has a queue that was begun from its files.
QueueSurvey survey_queues(const TransferPlan& plan, BackupQueues& files, const Journal* journal,
                          bool boot);

}  // namespace hot_backup
