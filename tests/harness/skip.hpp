// Skipped test cases. A case that cannot run here says why, and tests/summary.sh counts it.
#pragma once

#include <string>

namespace harness {

// Ends the current case, which then counts as skipped unless an assertion has failed. Call it on
// the thread of the case, and not within an assertion.
[[noreturn]] void skip(const std::string& reason);

}  // namespace harness
