// AMQP limitations: lists in the plan the data that a restore over AMQP cannot preserve.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

namespace hot_backup {

// The limitations that apply to every message, regardless of its source.
std::vector<TransferLimitation> amqp_message_limitations();

// Fills the plan's limitations, and takes the delayed messages out of it.
void limit_to_amqp(TransferPlan& plan, bool keeps_deadlines, bool keeps_routing_keys);

}  // namespace hot_backup
