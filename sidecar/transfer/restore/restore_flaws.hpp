// Restore flaws: what makes a restore fail although it has delivered every message.
#pragma once

#include "sidecar/transfer/restore/restore_request.hpp"

#include <string>

namespace hot_backup {

// Messages that may be duplicated, and shifted offsets, unless the request accepts those.
Failures find_flaws(const QueueOutcome& outcome, const RestoreRequest& request);
// The definitions that were withheld without the user's choice.
Failures find_withheld(const TransferPlan& plan, const RestoreRequest& request,
                       bool is_same_broker);
Error diverted_stream(const QueueName& stream, const std::string& copy, const std::string& reason);

}  // namespace hot_backup
