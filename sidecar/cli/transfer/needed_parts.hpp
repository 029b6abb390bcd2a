// Needed parts: whether a request for queues can do without the unavailable parts of a backup.
#pragma once

#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

// `files` are those of `backup`.
bool has_parts_of_queue(const BackupSet& backup, BackupQueues& files, const QueueName& queue,
                        bool allow_minority);

// As sandbox_options() requires.
bool has_parts_for_boot(const BackupSet& backup);

// Plans the restore, which changes nothing. Throws as plan_transfer() does.
bool has_parts_for_restore(const BackupSet& backup, const RestoreRequest& request,
                           const RestoreEnvironment& environment);

}  // namespace hot_backup
