// Node directory: describes a stopped node from its data directory and the files that RabbitMQ
// keeps around it. Nothing is modified (noatime_read.hpp).
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct NodeDirectory {
    Path path;  // without symbolic links
    std::string node;
    bool khepri = false;                // the metadata store is Khepri; false: Mnesia
    std::optional<Path> feature_flags;  // none: the file is lost or damaged
    // The release whose feature flags are enabled, such as 3.10.0. It is older than the node's if
    // later flags were not enabled after an upgrade. None: unknown.
    std::optional<RabbitmqVersion> series;
    std::uint64_t bytes = 0;
    Timestamp last_write;

    // If true, the node's files may have formats that this program does not know.
    bool is_newer_than_supported() const;
};

// `place` is the data directory, or an ancestor that contains exactly one. `node` is used if the
// files do not name their node. Error usage: there is no data directory, there are several, or it
// is another node's. Error failed: it cannot be read, or a running node uses it.
NodeDirectory find_node_directory(const Path& place, const std::optional<std::string>& node);

// Error failed: a running node uses the directory, as far as can be detected locally.
void throw_if_in_use(const NodeDirectory& directory);

// Error failed: it is in use, or has changed since find_node_directory().
void throw_if_changed(const NodeDirectory& directory);

// Locates the node's configuration: beside the data directory, as after a restore, or in the
// /etc/rabbitmq that matches its /var/lib/rabbitmq under any mount point. Nothing if not found.
std::optional<Path> configuration_of(const NodeDirectory& directory);

}  // namespace hot_backup
