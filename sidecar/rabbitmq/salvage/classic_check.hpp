// Classic queue check: checks and repairs msg_stores/, and finds the queues that have files there.
#pragma once

#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup {

void check_classic_queues(NodeCheck& check);

}  // namespace hot_backup
