// Definition reversal: an explicit request to return one definition to an earlier value.
#pragma once

#include "sidecar/definitions/definition.hpp"

#include <map>
#include <optional>
#include <vector>

namespace hot_backup {

struct DefinitionReversal {
    // None: it did not exist, so the restore must not declare it. It is never deleted.
    std::optional<Definition> wanted = {};
    // The live values that may be overwritten.
    std::vector<Definition> replaces = {};
    bool was_removed = false;  // it may be declared if the broker lacks it
};

using DefinitionReversals = std::map<DefinitionKey, DefinitionReversal>;

}  // namespace hot_backup
