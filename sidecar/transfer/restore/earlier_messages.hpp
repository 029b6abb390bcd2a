// Earlier messages: where a queue's messages are, if the backup that a restore has chosen lacks the
// queue, has it empty or cannot read it.
//
// With a frequent schedule, `latest` is usually from after the accident. The search covers only the
// history of the chosen backup, and only the first few queues that were selected by name. It takes
// a few seconds for each at most, and its failures are ignored.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/transfer/restore/restore_request.hpp"

namespace hot_backup {

struct ChosenForRestore {
    const std::vector<Repository>& repositories;
    const RestoreRequest& request;
    std::string backup;
};

// The last backup with messages of a queue.
struct EarlierMessages {
    QueueName queue;
    std::string backup;
    Timestamp instant;
    std::uint64_t messages = 0;
    bool is_exact = false;
    bool has_read_all = false;  // otherwise a later backup may have messages too
};

// For those of the queues that have messages only in an earlier backup.
std::vector<EarlierMessages> find_earlier_messages(const ChosenForRestore& chosen,
                                                   const std::vector<QueueName>& queues);

// About the first queue or vhost of the request that the chosen backup lacks. At most one is set.
struct AbsentSelection {
    std::optional<EarlierMessages> earlier = {};  // of that queue
    std::optional<std::string> vhost = {};
};

// Throws if the chosen backup cannot be read.
AbsentSelection find_absent_selection(const ChosenForRestore& chosen);

}  // namespace hot_backup
