// Readable backups: keeps `history` from recommending a backup that lacks a queue's part here.
#pragma once

#include "sidecar/contents/history/backup_sampler.hpp"

#include <map>

namespace hot_backup {

// For each of the queues that needs an absent part of the backup at `index`: the nearest earlier
// backup that has its parts, if there is one. Throws only Error interrupted.
std::map<QueueName, std::size_t> find_earlier_readable(const BackupSeries& series,
                                                       std::size_t index,
                                                       std::set<QueueName> queues);

}  // namespace hot_backup
