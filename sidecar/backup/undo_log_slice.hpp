// Undo log slice: stores in a backup the purges and deletions that the node's undo log has recorded
// since the previous one.
//
// It runs after the pause. If the spool cannot be read, the backup succeeds with a warning, and the
// node keeps the spool for the next backup.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

namespace hot_backup {

class UndoLogSlice {
public:
    // Construct it before the backup reads any queue. Both arguments must outlive it.
    UndoLogSlice(Broker& broker, std::vector<std::string>& warnings)
        : broker_(broker), warnings_(warnings) {}

    // `on_read` gets the number of bytes that were read since its last call, and may throw.
    void write(const Repository& repository, BackupWriter& writer, const Summary& summary,
               const std::function<void(std::uint64_t)>& on_read);
    // Lets the node free what the backup has, once it is published. A failure is a warning.
    void release();

private:
    Broker& broker_;
    std::vector<std::string>& warnings_;
    Timestamp began_ = now();
    std::optional<std::string> cursor_;
};

}  // namespace hot_backup
