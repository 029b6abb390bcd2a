// WAL indexes: adds an index of each large write-ahead log of the quorum queues to a backup, and
// their Raft outline.
//
// It runs after the pause, on the node's files, and reads only what the parent backup has not
// indexed. A backup is complete without an index, so what cannot be indexed in time is left to the
// next one.
#pragma once

#include "sidecar/repository/write/backup_writer.hpp"

#include <chrono>

namespace hot_backup {

// `files`: the image. `parent` may be null. After the first 64 MiB of a log, it stops at
// `deadline`.
void write_wal_indexes(BackupWriter& writer, const Repository& repository,
                       const ParentFiles* parent, const std::vector<FileEntry>& files,
                       const Summary& summary, std::chrono::steady_clock::time_point deadline);

}  // namespace hot_backup
