// Verdict text: the answer to GET /protection, as a person at a terminal reads it.
#pragma once

#include "sidecar/base/json.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Whether the broker has neither a schedule nor a backup.
bool is_unconfigured(const Json& report);

// The verdict in one line of at most 80 columns, each problem with its remedy, and the outcome. On
// an unconfigured broker, one suggestion replaces all problems that `setup` solves.
std::vector<std::string> verdict_lines(const Json& report, std::size_t width);

}  // namespace hot_backup
