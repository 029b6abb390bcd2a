// Cluster parts output: prints the parts of a cluster backup and their locations for `list` and
// `show`.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"

#include <vector>

namespace hot_backup {

// "here", "missing", "elsewhere": docs/reference/json.md.
const char* name_of(PartState state);

// Adds "state" to each of the "parts" of the JSON of the whole.
void add_states(OrderedJson& json, const std::vector<PlacedPart>& parts);

// A line for each part, for people.
void print_parts(const std::vector<PlacedPart>& parts, Output& output);

}  // namespace hot_backup
