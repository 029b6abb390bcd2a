// Compares the definitions of two snapshots: each vhost, user, permission, parameter, policy,
// queue, exchange and binding.
#pragma once

#include "sidecar/definitions/difference.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace hot_backup {

// How many definitions were compared, by section ("queues").
using DefinitionCounts = std::map<std::string, std::uint64_t>;

// Reports what is missing in `found`, what should not be there, and what has changed with the
// fields that have. Memory: the definitions of `expected`, as text. Throws Error as
// write_definitions().
DefinitionCounts find_definition_differences(Snapshot& expected, Snapshot& found,
                                             const std::string& rabbitmq_version,
                                             const ReportDifference& report);

// For output. It still shows that a secret has changed, but nothing else about it.
Difference with_masked_secrets(Difference difference);

}  // namespace hot_backup
