// Remaining steps: what a restored node needs besides its files and its start command.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/restore/neighbours.hpp"
#include "sidecar/restore/restore.hpp"

namespace hot_backup {

// Names the files of the node's backup settings, such as the key, that this machine lacks.
std::vector<std::string> missing_key_warnings(const RestoredNode& node);

// The other members must be reachable under their old host names.
void print_peer_steps(const std::vector<Neighbour>& peers, OrderedJson& summary, Output& output);

}  // namespace hot_backup
