// Environment variables of this process.
#pragma once

#include <cstdlib>
#include <optional>
#include <string>

namespace hot_backup {

// Nothing when the variable is unset or empty.
inline std::optional<std::string> environment_value(const char* name) {
    const char* value = std::getenv(name);
    return value == nullptr || *value == '\0' ? std::nullopt : std::optional<std::string>(value);
}

}  // namespace hot_backup
