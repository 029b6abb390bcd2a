// Retained messages: restores MQTT's retained messages, which are in no queue.
//
// Each node of a cluster retains only what its own clients published. All running nodes of the
// target get the messages of all nodes of the backup, because a client may connect to any of them.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/transfer/restore/transfer.hpp"

#include <vector>

namespace hot_backup {

enum class RetainedAction { leave_behind, announce, restore };

// Returns a notice for each of the plan's MQTT vhosts that has retained messages. Never overwrites
// a retained message in the target. Adds failed restores to `failures`.
std::vector<StateNotice> transfer_retained_messages(const TransferPlan& plan, BackupQueues& backup,
                                                    TransferTarget& target, RetainedAction action,
                                                    Failures& failures);

}  // namespace hot_backup
