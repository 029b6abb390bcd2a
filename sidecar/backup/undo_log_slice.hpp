// Undo log slice: stores in a backup the purges and deletions that the node's undo log has recorded
// since the previous one.
//
// It runs after the pause. If the spool cannot be read, the backup succeeds with a warning, and the
// node keeps the spool for the next backup.
//
// A table also covers the time of the empty tables before it, so that retention can delete their
// backups without leaving a gap. The backup's log tells retention which backups those are.
#pragma once

#include "sidecar/backup/creation_log.hpp"
#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

namespace hot_backup {

class UndoLogSlice {
public:
    // Construct it before the backup reads any queue. The arguments must outlive it.
    UndoLogSlice(Broker& broker, const ParentBackup& parent, CreationLog& log,
                 std::vector<std::string>& warnings)
        : broker_(broker), parent_(parent), log_(log), warnings_(warnings) {}

    // `on_read` gets the number of bytes that were read since its last call, and may throw.
    void write(const Repository& repository, BackupWriter& writer, const Summary& summary,
               const std::function<void(std::uint64_t)>& on_read);
    // Lets the node free what the backup has, once it is published. A failure is a warning.
    void release();

private:
    Broker& broker_;
    const ParentBackup& parent_;
    CreationLog& log_;
    std::vector<std::string>& warnings_;
    Timestamp began_ = now();
    std::optional<std::string> cursor_;
};

}  // namespace hot_backup
