// Stored statistics: reads a backup's queue statistics from its packs, for `show`, for verification
// and for the comparison in a drill.
#pragma once

#include "sidecar/definitions/queue_statistics.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// The path of the statistics within a backup: docs/internals/format.md, "Files of a backup".
inline constexpr std::string_view statistics_path = "statistics/queues";

// Hands out all of them; none when the backup has no such file. Errors as of FileReader and
// QueueStatisticsReader. A signal ends the reading: see interrupt.hpp.
void read_statistics(const Repository& repository, const std::string& backup_id,
                     const QueueStatisticsReader::Consume& consume);

// The content of any file that fits in memory; empty if the backup lacks it. Errors as of
// FileReader.
std::string read_small_file(const Repository& repository, const std::string& backup_id,
                            std::string_view path);

}  // namespace hot_backup
