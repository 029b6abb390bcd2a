// Synthesized metadata: the `metadata/snapshot` of a backup that is made without a broker. It has
// the queues that were found in a node's files, their vhosts, and the exchanges that every vhost
// has. The records have the shapes that definitions/records.hpp reads.
#pragma once

#include "sidecar/rabbitmq/salvage/findings.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

#include <vector>

namespace hot_backup {

// `summary.node` becomes the only member of each queue. Sets `summary.counts`, and the tables and
// counters of `summary.metadata`.
void write_synthesized_metadata(BackupWriter& writer, const std::vector<FoundQueue>& queues,
                                Summary& summary);

}  // namespace hot_backup
