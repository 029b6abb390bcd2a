// Shared contents: what the open backups of a chain have in common, so that it is parsed once.
// Unlike a NodeCache, it serves several backups at a time, in any order.
#pragma once

#include "sidecar/contents/backup_metadata.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"

#include <map>
#include <string>

namespace hot_backup {

struct SharedContents {
    std::shared_ptr<BackupMetadata::Parsed> metadata;  // of the backup that was opened last
    std::map<std::string, RaSystem::Shared> logs;      // by node name
};

}  // namespace hot_backup
