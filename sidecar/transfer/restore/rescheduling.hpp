// Rescheduling: makes up for a restored node's downtime in the delay levels, where a message that
// is overdue in one level would still wait in the lower ones.
// docs/reference/restore-queue-rules.md.
//
// It holds all live messages, so that none moves, and proves that each is from the backup. It then
// delivers those again with their deadlines, and only then acknowledges the held ones.
#pragma once

#include "sidecar/transfer/definitions/queue_settings.hpp"
#include "sidecar/transfer/restore/journal_directory.hpp"
#include "sidecar/transfer/source/queue_source.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <map>
#include <vector>

namespace hot_backup {

struct DelayLevel {
    QueueName queue;
    std::uint64_t ttl = 0;
};

// One framework's levels in one vhost, from the highest.
using DelayChain = std::vector<DelayLevel>;

// `queues` are those that dead-letter.
std::vector<DelayChain> find_delay_chains(const std::map<QueueName, QueueSettings>& queues);

// Returns the number of messages that would have been late. Needs the plugin.
std::uint64_t reschedule(const DelayChain& chain, QueueSource& backup,
                         const std::string& backup_version, TransferTarget& target, bool dry_run,
                         const WarningSink& warn);

}  // namespace hot_backup
