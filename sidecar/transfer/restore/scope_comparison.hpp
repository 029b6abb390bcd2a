// Scope comparison: after a restore, compares its whole vhosts in the broker with the backup.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

namespace hot_backup {

struct ScopeComparison {
    std::vector<DefinitionFinding> differences;  // other than those that the plan names
    Failures failures;  // for definitions that are gone, although nothing lets them expire
};

// Call it before the links are declared, because they declare and delete things themselves.
ScopeComparison compare_scope(const TransferPlan& plan, const DefinitionSet& live);

}  // namespace hot_backup
