// Earlier backup: how a queue restore words what earlier_messages.hpp and restore_leads.hpp find.
#pragma once

#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/transfer/restore/earlier_messages.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

struct EarlierBackupAdvice {
    const std::vector<Repository>& repositories;
    const RestoreArguments& arguments;
    std::string backup;  // the chosen one

    ChosenForRestore chosen() const { return {repositories, arguments.request, backup}; }
    // The error of a failed plan, with a better hint if an earlier backup has a missing queue.
    Error explain(const Error& error) const;
    // A warning for each of these queues that has messages in an earlier backup. `state` describes
    // them in the chosen one, such as "empty".
    std::vector<std::string> warnings(const std::vector<QueueName>& queues,
                                      const std::string& state) const;
    // For a restore with this plan that has added nothing: the backups that would, in sentences.
    std::vector<std::string> alternatives(const TransferPlan& plan,
                                          const RestoreEnvironment& environment) const;
};

}  // namespace hot_backup
