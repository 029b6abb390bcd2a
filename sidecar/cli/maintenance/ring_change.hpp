// Ring change: what `key add`, `key remove` and `key rotate` do to one repository.
//
// The command applies it itself, or sends it to a node's worker. Repeating one does no harm.
#pragma once

#include "sidecar/broker/broker_repositories.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

struct RingChange {
    std::optional<OpeningKey> added = {};
    std::set<std::string> removed = {};  // removing a key also rotates the master key
    bool rotates = false;
    std::chrono::seconds retry_lock{0};
};

struct ChangedRing {
    bool is_changed = false;
    std::size_t keys = 0;
    std::size_t master_key = 0;  // the number of the newest
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ChangedRing, is_changed, keys, master_key)

// The JSON has the secret of an added key.
Json ring_change_to_json(const RingChange& change);
RingChange ring_change_from_json(const Json& json);

Error not_encrypted(const Path& directory);

// Both open the ring with keys_for() the repository.
RepositoryFacts facts_of(const Repository& repository, const std::set<std::string>& backups = {});
// Error failed: it would remove the key that has opened the ring.
ChangedRing change_ring(const Repository& repository, const RingChange& change, Output& output);

}  // namespace hot_backup
