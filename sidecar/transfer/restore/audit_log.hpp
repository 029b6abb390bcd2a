// Audit log: has the target node log who restores or imports what, before anything is changed.
//
// Nothing is logged over AMQP.
#pragma once

#include "sidecar/transfer/restore/restore_request.hpp"

namespace hot_backup {

// `rerouted`: the source of all the plan's queues, or null.
void log_restore(TransferTarget& target, const std::string& backup_id, const TransferPlan& plan,
                 const RestoreRequest& request, const QueueName* rerouted);

// `file` is "-" for standard input.
void log_import(TransferTarget& target, const std::string& file, const QueueName& queue);

}  // namespace hot_backup
