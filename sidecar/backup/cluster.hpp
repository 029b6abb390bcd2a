// Cluster manifest assembly: builds it from the nodes' reports of their parts.
// docs/internals/protocol.md, "Backups of a cluster".
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/repository/format/cluster_manifest.hpp"

namespace hot_backup {

// Of the plugin's `publish`. Error failed: it is not what the protocol says.
ClusterManifest compose(const MapFields& publish, const PartOrder& order);

}  // namespace hot_backup
