// Mnesia check: the files at the top of the data directory, which are Mnesia's and RabbitMQ's
// notes on its cluster.
//
// Nothing is repaired here: a salvage imports the readable records into a new store
// (rabbit_hot_backup_salvage). The files have no checksums, so only a broken structure shows.
#pragma once

#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup {

void check_mnesia(NodeCheck& check);

}  // namespace hot_backup
