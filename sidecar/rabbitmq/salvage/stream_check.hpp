// Stream check: the segments and indexes in stream/.
//
// An index is rebuilt from its segment. Damaged chunks are replaced by an empty tracking chunk that
// spans their offsets: readers skip it, so all other messages keep their offsets.
//
// Osiris confirms without fsync, so after a power cut either file of the newest segment may be
// behind the other. That is no damage; but chunks that only the index has count as lost, and those
// that only the segment has are indexed.
#pragma once

#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup {

// Runs after the checks of the other queue types, whose names it must not give to a stream.
void check_streams(NodeCheck& check);

}  // namespace hot_backup
