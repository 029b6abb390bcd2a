// Stray bindings output: reports the bindings that a restored node no longer has.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/definitions/stray_binding.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// The stray bindings that a restore removes. `part`: the backup of a node, or the part of a cluster
// backup that has the metadata.
std::vector<StrayBinding> read_stray_bindings(const Repository& repository,
                                              const std::string& part);

// In `show`.
inline constexpr std::string_view stray_label = "not restored  ";

// Prints a limited number of bindings, each on a line that begins with `label`.
void print_stray_bindings(const std::vector<StrayBinding>& strays, std::string_view label,
                          Output& output);
OrderedJson to_json(const std::vector<StrayBinding>& strays);

}  // namespace hot_backup
