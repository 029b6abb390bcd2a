// Delayed messages: messages that wait in an exchange of rabbitmq_delayed_message_exchange.
//
// They are not in any queue, and that plugin does not run in a broker booted from a backup. So they
// are copied into one queue for each exchange in that broker, and read like other messages.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Describes an exchange for output: "exchange later in vhost /".
inline std::string describe_exchange(const QueueName& exchange) {
    return "exchange " + exchange.name + " in vhost " + exchange.vhost;
}

// Returns the delayed message exchanges in `difference`, which was computed from `backup` and
// `target`.
std::vector<DelayedMessages> find_delaying_exchanges(const DefinitionDifference& difference,
                                                     const DefinitionSet& backup,
                                                     const DefinitionSet& target,
                                                     const DefinitionRules& rules);

// Sets each exchange's message count from the backup's metadata. Khepri metadata does not contain
// delayed messages, so the counts then stay unknown.
void count_in_metadata(std::vector<DelayedMessages>& delayed, Snapshot& backup,
                       const std::string& rabbitmq_version);

}  // namespace hot_backup
