// Mnesia check: checks the top-level files of the data directory, which are Mnesia's files and
// RabbitMQ's cluster status files.
//
// Nothing is repaired here: a salvage imports the readable records into a new store
// (rabbit_hot_backup_salvage). Without checksums, only structural corruption is detectable.
#pragma once

#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup {

void check_mnesia(NodeCheck& check);

}  // namespace hot_backup
