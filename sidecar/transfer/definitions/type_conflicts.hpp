// Type conflicts: queues that exist in the target with another type than in the backup.
#pragma once

#include "sidecar/transfer/definitions/missing_definitions.hpp"

namespace hot_backup {

// Error usage: names all conflicts, except those that may_be_quorum() allows.
void require_same_types(const std::vector<QueueMove>& queues, const QueueDefinitions& backup,
                        const DefinitionSet& target, const DefinitionWishes& wishes);

}  // namespace hot_backup
