// Messages that wait in exchanges of the plugin rabbitmq_delayed_message_exchange until they are
// due.
//
// They are in no queue, and in a broker that was booted from a backup that plugin does not run. So
// they are copied into queues there, one for each exchange, and read like all others.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// "exchange later in vhost /": for messages.
inline std::string describe_exchange(const QueueName& exchange) {
    return "exchange " + exchange.name + " in vhost " + exchange.vhost;
}

// Those of the exchanges that the plan's difference speaks of; `backup` and `target` are what it
// was made from.
std::vector<DelayedMessages> find_delaying_exchanges(const DefinitionDifference& difference,
                                                     const DefinitionSet& backup,
                                                     const DefinitionSet& target,
                                                     const DefinitionRules& rules);

// How many messages each has, by the metadata of the backup. Where that is in Khepri they are not
// in it: then nothing is known.
void count_in_metadata(std::vector<DelayedMessages>& delayed, Snapshot& backup,
                       const std::string& rabbitmq_version);

}  // namespace hot_backup
