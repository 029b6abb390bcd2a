// Reversal plan: decides which of the requested reversals a live broker needs, and can take.
#pragma once

#include "sidecar/transfer/definitions/missing_definitions.hpp"

namespace hot_backup {

// Whether the restore must ignore the backup's version of this definition.
bool is_decided_by_reversal(const DefinitionKey& key, const DefinitionSet& live,
                            const DefinitionWishes& wishes);

// Appends to `difference`, which has everything else that the restore declares.
void plan_reversals(DefinitionDifference& difference, const DefinitionSet& live,
                    const DefinitionWishes& wishes);

}  // namespace hot_backup
