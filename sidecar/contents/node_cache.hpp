// Node cache: what one backup of a node leaves for the next, where many are read in order.
#pragma once

#include "sidecar/rabbitmq/queue/scan_cache.hpp"

#include <map>
#include <string>

namespace hot_backup {

struct NodeCache {
    using Extents = std::map<decltype(Digest::bytes), std::string>;  // contents by digest

    ScanCache scans;
    // What the next backup would read again: extents of indexes, and the ends of large extents at
    // which a file goes on. At most 256 MiB.
    Extents kept;
    std::uint64_t kept_bytes = 0;
};

using NodeCaches = std::map<std::string, NodeCache>;  // by node name

}  // namespace hot_backup
