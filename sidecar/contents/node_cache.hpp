// Node cache: data reused from one backup of a node to the next when they are read in order.
#pragma once

#include "sidecar/contents/backup_metadata.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"

#include <map>
#include <string>

namespace hot_backup {

struct NodeCache {
    using Extents = std::map<decltype(Digest::bytes), std::string>;  // contents by digest

    FileTable files;
    std::shared_ptr<BackupMetadata::Parsed> metadata;
    ScanCache scans;
    // Data that the next backup would read again: extents of indexes, and the ends of large extents
    // at which a file continues. At most 64 MiB, and 8 MiB for the first backup: most queues never
    // change.
    Extents kept;
    std::uint64_t kept_bytes = 0;
};

using NodeCaches = std::map<std::string, NodeCache>;  // by node name

}  // namespace hot_backup
