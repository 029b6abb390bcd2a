// Earlier backup: where a queue's messages are, if the chosen backup lacks the queue, has it
// empty or cannot read it; and what to restore if the chosen one adds nothing.
//
// With a frequent schedule, `latest` is usually from after the accident. The search covers only the
// history of the chosen backup, and only the first few queues that were selected by name. It takes
// a few seconds for each at most, and its failures are ignored.
#pragma once

#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

struct EarlierBackupSearch {
    const std::vector<Repository>& repositories;
    const RestoreArguments& arguments;
    std::string backup;  // the chosen one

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
