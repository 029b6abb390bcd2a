// Copy check: whether an off-site copy would survive the loss of the node, and be usable.
#pragma once

#include "sidecar/diagnostics/check_backups.hpp"
#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/storage/file_system.hpp"

#include <vector>

namespace hot_backup {

// As check_backups(). Every finding names the destination.
CheckResult check_copy(const std::string& destination, const JudgedRepository& copy,
                       const AgeLimit& limit, const std::string& fix);

// Warns if the newest backup there lacks a part, and fails if the newest complete one is too old.
CheckResult check_absent_parts(const std::string& location, const BackupFacts& facts,
                               const AgeLimit& limit);

// Nothing if the destination is persistent, and shares no local disk with these directories.
std::optional<std::string> why_not_off_site(const Path& destination,
                                            const std::vector<Path>& directories);

}  // namespace hot_backup
