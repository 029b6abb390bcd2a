// Backup metadata: the metadata of a backup, and what the queue readers need of each queue's
// record.
#pragma once

#include "sidecar/definitions/records.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <map>
#include <memory>

namespace hot_backup {

class BackupMetadata {
public:
    struct Definition {
        AnyQueueType type;
        Placement placement;
        std::optional<std::int64_t> max_priority;
        bool is_lasting = true;  // as in Queue
        QueueEnd end = {};
    };
    using Definitions = std::map<QueueName, Definition>;
    // Parsed metadata, shared by successive backups while it is unchanged.
    struct Parsed {
        std::vector<Extent> extents;
        SnapshotIndex index;
        std::optional<Digest> queues_digest = {};
        std::shared_ptr<const Definitions> definitions = {};
    };

    // `carried`, if set, supplies an earlier backup's parsed metadata and receives this backup's.
    BackupMetadata(const Repository& repository, const std::string& backup_id,
                   const FileTable& files, std::shared_ptr<Parsed>* carried);

    // This object outlives the result.
    Snapshot snapshot() { return {stored_, parsed_->index}; }
    const Definitions& definitions();
    // Equal in two backups only if they define the same queues.
    Digest queues_digest();

private:
    StoredSnapshot stored_;
    std::shared_ptr<Parsed> parsed_;
};

}  // namespace hot_backup
