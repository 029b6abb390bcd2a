// The recovery file that `setup` writes: its key, and its content from the node's settings.
#pragma once

#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/setup/setup_plan.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// The file that `path` names now, if any. Error usage: it cannot be written, or is something else
// than a recovery file of this broker or of a predecessor.
std::optional<RecoveryFile> read_replaced_recovery_file(const std::string& path,
                                                        const DataIdentity& broker);

// As the broker will be once the plan is applied. Without `reads_secrets`, it has no credentials
// and no notification URL, and the place of its key is empty.
RecoveryFile describe_recovery(NodeControl& node, const SetupPlan& plan, bool reads_secrets);

// Durably, and for its owner alone. Error usage: `replaced` has another key.
void write_recovery_file(const std::string& path, RecoveryFile file,
                         const std::optional<RecoveryFile>& replaced, const std::string& node);

}  // namespace hot_backup
