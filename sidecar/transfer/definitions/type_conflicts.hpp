// Type conflicts: queues that exist in the target with another type than in the backup.
#pragma once

#include "sidecar/transfer/definitions/missing_definitions.hpp"

namespace hot_backup {

// Whether the restore treats the queue as one of the type that it has in the target.
bool adopts_live_type(const AnyQueueType& ours, const AnyQueueType& theirs,
                      const DefinitionWishes& wishes);

inline constexpr const char* type_conflict_hint =
    "Restore it under another name with --as. --queue-type quorum restores a classic queue into a "
    "quorum queue.";

// Error usage: names all conflicts, except those that this or may_be_quorum() allows.
void require_same_types(const std::vector<QueueMove>& queues, const QueueDefinitions& backup,
                        const DefinitionSet& target, const DefinitionWishes& wishes);

}  // namespace hot_backup
