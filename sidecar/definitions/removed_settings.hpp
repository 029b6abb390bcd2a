// Removed settings: policy keys and queue arguments of RabbitMQ 3 that RabbitMQ 4 rejects. An
// import of definitions stops at the first of them.
#pragma once

#include "sidecar/definitions/snapshot_reader.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The settings that were removed from one definition.
struct RemovedSettings {
    std::string kind;  // "policy", "operator policy" or "queue"
    std::string vhost;
    std::string name;
    std::vector<std::string> keys;
    bool is_all = false;  // the policy has no other keys, so it cannot be imported
};

struct CleanedDefinition {
    RemovedSettings removed;
    std::string text;  // the definition without them; empty if nothing is left of it
};

// `definition` is a JSON object from section `category`. Returns nothing if RabbitMQ 4 accepts it.
std::optional<CleanedDefinition> without_removed_settings(Category category,
                                                          std::string_view definition);

}  // namespace hot_backup
