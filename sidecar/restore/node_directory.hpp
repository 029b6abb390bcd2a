// What is known of a node that does not run by what it has left: its data directory, and what lies
// where RabbitMQ has it around that. Nothing is changed (noatime_read.hpp).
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
    bool khepri = false;                // where its metadata is; false: in Mnesia
    std::optional<Path> feature_flags;  // none: the file is lost or damaged
    // The release whose feature flags are enabled, such as 3.10.0: the node's or, where it was
    // upgraded and nobody enabled the later ones, one before it. None: nobody knows.
    std::optional<RabbitmqVersion> series;
    std::uint64_t bytes = 0;
    Timestamp last_write;

    // Its files may then have formats that this program does not know.
    bool is_newer_than_supported() const;
};

// `place` is the data directory, or one around it with no other in it. `node` is for where the
// files do not say whose they are. Error usage: there is none, there are several, or the files are
// another node's. Error failed: it cannot be read, or a running node uses it.
NodeDirectory find_node_directory(const Path& place, const std::optional<std::string>& node);

// Error failed: a running node uses it, as far as can be seen from here.
void throw_if_in_use(const NodeDirectory& directory);

// Error failed: it is in use, or has changed since find_node_directory().
void throw_if_changed(const NodeDirectory& directory);

// Where its configuration may be: beside it, as a restore leaves it, or in the /etc/rabbitmq that
// belongs to its /var/lib/rabbitmq, whatever both are mounted in. None: nowhere.
std::optional<Path> configuration_of(const NodeDirectory& directory);

}  // namespace hot_backup
