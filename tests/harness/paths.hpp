// Where the project is. One small file knows, so that the compiler's cache serves all others in any
// checkout.
#pragma once

#include <string>

namespace harness {

// Absolute, of a path below the checkout or the build directory.
std::string source_path(const std::string& path);
std::string built_path(const std::string& path);
// The same below the user's cache, where tests/packages.sh installs programs from conda-forge.
std::string cached_path(const std::string& path);

}  // namespace harness
