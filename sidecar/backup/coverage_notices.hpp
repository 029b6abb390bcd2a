// Coverage notices: which messages a backup lacks or may lack, and what to do about it. The CLI,
// rabbitmqctl, the broker's log and the management page all show these texts.
#pragma once

#include "sidecar/base/notice.hpp"
#include "sidecar/repository/format/coverage.hpp"

#include <optional>
#include <vector>

namespace hot_backup {

inline constexpr const char* transient_hint =
    "To back up such messages, publish them as persistent (delivery_mode 2), or on RabbitMQ 3.13 "
    "and later use --transient or set hot_backup.transient_messages = true.";

// Warnings first. Queue names are not escaped for a terminal.
std::vector<Notice> coverage_notices(const std::optional<Coverage>& coverage);

// All that is reported about a new backup: its warnings, then its coverage.
std::vector<Notice> creation_notices(const std::vector<std::string>& warnings,
                                     const std::optional<Coverage>& coverage);

}  // namespace hot_backup
