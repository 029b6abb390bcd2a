// Locates the broker that `recover` replaces: it follows successors, also to other locations.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/recover/recovery_source.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct LocatedBroker {
    RepositoryArguments location;
    Repository repository;
    std::vector<BackupOrigin> origins;
    std::vector<BrokerSuccession> successions;
    RecoverySource::Kind kind = {};  // lost, replaced, promoted or restored
    std::optional<BackupOrigin> backup = {};
    std::optional<BrokerSuccession> succession = {};
    bool is_named = false;  // by the ID of `backup`
};

// Error not_found: there is no backup; usage: the choice is ambiguous, or the target is not a
// replacement.
LocatedBroker locate_broker(RepositoryArguments location, std::string source,
                            const RecoveryTarget& target, Output& output);

}  // namespace hot_backup
