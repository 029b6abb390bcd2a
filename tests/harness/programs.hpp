// Programs from conda-forge that tests need, such as servers.
#pragma once

#include "sidecar/base/environment.hpp"
#include "tests/harness/paths.hpp"

#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace harness {

// Looks where the variable says, then where tests/packages.sh installs it (`directory` in the
// cache), then in PATH.
inline std::optional<std::filesystem::path> find_program(const std::string& name,
                                                         const std::string& directory,
                                                         const char* variable) {
    std::vector<std::filesystem::path> places{hot_backup::environment_value(variable).value_or(""),
                                              cached_path(directory + "/bin/" + name)};
    std::istringstream path(hot_backup::environment_value("PATH").value_or(""));
    for (std::string entry; std::getline(path, entry, ':');) {
        places.push_back(std::filesystem::path(entry) / name);
    }
    for (const auto& place : places) {
        std::error_code error;
        if (std::filesystem::is_regular_file(place, error)) {
            return place;
        }
    }
    return std::nullopt;
}

}  // namespace harness
