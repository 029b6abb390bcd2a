// Output of the neighbour check: its refusal, its warnings and its JSON.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/restore/neighbour_check.hpp"

#include <vector>

namespace hot_backup {

// Error failed: the check refuses the restore of `nodes`. Otherwise warns about neighbours whose
// state is unknown, or that run outside the cluster.
void report_neighbours(const NeighbourCheck& check, const std::vector<NodeToRestore>& nodes,
                       Output& output);

OrderedJson to_json(const std::vector<Neighbour>& neighbours);

}  // namespace hot_backup
