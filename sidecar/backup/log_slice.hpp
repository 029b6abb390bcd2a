// Log slice: stores in a backup what the node's message log has captured since the previous one.
//
// It runs after the pause. If the spool cannot be read, the backup succeeds without a slice, and
// the node keeps the spool for the next backup.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/message_log/spool.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "sidecar/repository/write/shared_extents.hpp"

namespace hot_backup {

class LogSlice {
public:
    // Both arguments must outlive this object.
    LogSlice(Broker& broker, std::vector<std::string>& warnings)
        : broker_(broker), warnings_(warnings) {}

    // `image`: the node's files at `summary.instant`. `on_read` gets the number of bytes that were
    // read since its last call, and may throw. The slice's logs are appended to `image`. `shared`
    // may be null.
    void write(BackupWriter& writer, SharedExtents* shared, std::vector<FileEntry>& image,
               Summary& summary, const std::function<void(std::uint64_t)>& on_read);
    // Lets the node delete the stored slice, once the backup is published. A failure is a warning.
    void release();

private:
    Broker& broker_;
    std::vector<std::string>& warnings_;
    std::optional<SpoolRelease> release_;
};

// Stores the spool that a stopped node has left in `summary.data_dir`, if any, and does not change
// it.
void write_stopped_slice(BackupWriter& writer, Summary& summary,
                         std::vector<std::string>& warnings);

}  // namespace hot_backup
