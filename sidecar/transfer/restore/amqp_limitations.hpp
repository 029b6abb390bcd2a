// AMQP limitations: what a restore over AMQP cannot keep, for its plan.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

namespace hot_backup {

// What no message keeps, whatever its source.
std::vector<TransferLimitation> amqp_message_limitations();

// Fills the plan's limitations, and takes the delayed messages out of it.
void limit_to_amqp(TransferPlan& plan);

}  // namespace hot_backup
