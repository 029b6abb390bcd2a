// The options of `standby`.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace hot_backup {

struct StandbyArguments {
    std::string action = "follow";  // or "status", "promote", "resume"
    std::optional<std::chrono::milliseconds> delay;
    std::optional<std::chrono::milliseconds> check_interval;
    std::optional<Timestamp> at;
    bool once = false;
    bool as_is = false;
    bool new_source = false;
};

}  // namespace hot_backup
