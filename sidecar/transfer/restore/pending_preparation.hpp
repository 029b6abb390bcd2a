// Pending preparation: the part of a node restore that writes what the node needs at its first
// start. pending_delivery.hpp is the other part.
#pragma once

#include "sidecar/definitions/definition.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

enum class HeldLinks { none, naming_host, all };

struct PendingPreparation {
    std::string backup;  // of the node or its cluster
    std::string node;    // its name in the backup
    HeldLinks held = HeldLinks::none;
    Path data_directory = {};                       // not published yet
    std::function<void(const Path&)> created = {};  // for each new file and directory
};

struct PreparedStart {
    std::uint64_t transient = 0;  // messages
    std::uint64_t expiring = 0;   // persistent messages that may be overdue at the start
    std::vector<DefinitionKey> links = {};
    std::vector<std::string> problems = {};  // they contain unescaped names
};

// The name in a parameter's key begins with its component.
inline std::string parameter_name(const DefinitionKey& key) {
    return key.name.substr(key.qualifier.size() + 1);
}

// A queue that cannot be read is a problem, which the node reports too. Throws Error if the
// metadata cannot be read.
PreparedStart prepare_first_start(const Repository& repository, const PendingPreparation& request);

}  // namespace hot_backup
