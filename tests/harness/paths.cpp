#include "tests/harness/paths.hpp"

namespace harness {

std::string source_path(const std::string& path) {
    return std::string(SOURCE_DIRECTORY) + '/' + path;
}

std::string built_path(const std::string& path) {
    return std::string(BUILD_DIRECTORY) + '/' + path;
}

}  // namespace harness
