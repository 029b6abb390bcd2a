// File backup: backs up a stopped node without booting it, so it needs neither RabbitMQ nor Erlang.
//
// The backup holds the files as the check repaired them. Its metadata is synthesized from the
// queues that the check found, and has no users, policies, bindings or custom exchanges. Nothing
// proves that RabbitMQ starts from these files, so the backup is marked as not bootable.
#pragma once

#include "sidecar/backup/backup.hpp"
#include "sidecar/restore/node_directory.hpp"

#include <string>

namespace hot_backup {

class CheckedNode;

// `request.original` must be set. `why_not_bootable` is a lower-case clause, such as "RabbitMQ
// 3.13 is not installed". Throws Error; then there is no backup.
BackupResult back_up_files(const NodeDirectory& directory, CheckedNode& checked,
                           const std::string& rabbitmq_version, const std::string& why_not_bootable,
                           FileSystem& file_system, const BackupRequest& request,
                           const ProgressListener& listener);

}  // namespace hot_backup
