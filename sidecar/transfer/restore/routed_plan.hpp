// Routed plan: the plan of a restore with --via-exchange or --to-origin. It declares nothing.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"
#include "sidecar/transfer/source/routed_source.hpp"

namespace hot_backup {

// The queue to read, and its name in the target's vhost. Error usage: several were selected.
QueueMove choose_queue_to_route(Snapshot& backup, const TransferRequest& request);

// Each destination is a queue of the plan, with the same name in `source`.
TransferPlan plan_destinations(const RoutedSource& source, Snapshot& backup,
                               const std::string& rabbitmq_version, TransferTarget& target);

// For messages of a queue that no backup defines. Error failed: the target does not have it either.
TransferPlan plan_existing_queue(const QueueMove& move, QueueType type, TransferTarget& target);

}  // namespace hot_backup
