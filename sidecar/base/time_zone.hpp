// Time zones: that of the process, or a named one such as Europe/Berlin from the system's database
// (TZDIR, /usr/share/zoneinfo). A named zone does not change the environment, which the other
// threads of a resident program read.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <chrono>
#include <string>

namespace hot_backup {

class TimeZone {
public:
    // The local time of the process.
    TimeZone() = default;
    // Error usage: there is no such zone, or no database.
    explicit TimeZone(const std::string& name);

    // How far the zone is ahead of UTC.
    std::chrono::seconds offset_at(Timestamp time) const;
    // Such as CEST.
    std::string abbreviation_at(Timestamp time) const;

private:
    const std::chrono::time_zone* named_ = nullptr;
};

}  // namespace hot_backup
