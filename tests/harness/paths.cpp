#include "tests/harness/paths.hpp"

#include "sidecar/base/environment.hpp"

namespace harness {

std::string source_path(const std::string& path) {
    return std::string(SOURCE_DIRECTORY) + '/' + path;
}

std::string built_path(const std::string& path) {
    return std::string(BUILD_DIRECTORY) + '/' + path;
}

std::string cached_path(const std::string& path) {
    using hot_backup::environment_value;
    return environment_value("XDG_CACHE_HOME")
               .value_or(environment_value("HOME").value_or("/root") + "/.cache") +
           "/rabbitmq-hot-backup/" + path;
}

}  // namespace harness
