// Node state: what a running node knows about its data and its backups.
// docs/internals/protocol.md, "Node state".
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/format/data_identity.hpp"

#include <optional>

namespace hot_backup {

// It also serves as a filter: an empty node, identity or timeline then matches every backup.
struct NodeState {
    std::string node = {};
    DataIdentity data = {.timeline = {}};
    bool clustered = false;
    std::string instance = {};  // empty: a filter
    bool joined = false;        // it entered a cluster that had backups, perhaps under an old name
    std::vector<std::uint64_t> issued = {};      // its last sequence numbers, newest first
    std::uint64_t forgotten = 0;                 // the highest one before `issued`
    std::optional<Timestamp> restored = {};      // when a restore started its timeline
    std::string forked_from = {};                // the timeline on which it found a foreign backup
    std::vector<std::string> acknowledged = {};  // other timelines
};

// Returns nothing for an empty string. Error usage: the JSON is invalid.
std::optional<NodeState> parse_node_state(std::string_view json);

}  // namespace hot_backup
