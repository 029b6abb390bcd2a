// Withdrawals: what the management UI's Get messages and Move messages took from a quorum queue.
//
// Its Raft log shows which messages left by basic.get, or to a shovel inside the broker.
// Applications use both on purpose, so these events are never listed: only their ID selects one.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

struct Withdrawal {
    enum class Way { get, shovel };

    Way way = Way::get;
    RemovalEvent event;  // at the time of its first message
};

// Those just before this backup, the last first. A pause of a minute separates two of them. Throws
// like the queue readers.
std::vector<Withdrawal> find_withdrawals(BackupChain& chain, std::size_t backup,
                                         const QueueName& queue);
// The search ends at `since`, or at an unreadable backup.
std::optional<RemovalEvent> find_withdrawal(BackupChain& chain, const QueueName& queue,
                                            const std::string& id, Timestamp since);

}  // namespace hot_backup
