// Named time zones, such as Europe/Berlin, from the system's database (TZDIR, /usr/share/zoneinfo).
#pragma once

#include <optional>
#include <string>

namespace hot_backup {

// Error usage: there is no such zone, or no database. The C library would silently use UTC.
void check_time_zone(const std::string& name);

// Makes a named zone the local time of the process while it lives. It changes the environment, so
// it must be created and destroyed while no other thread reads that. Throws as check_time_zone().
class ScopedTimeZone {
public:
    explicit ScopedTimeZone(const std::string& name);
    ~ScopedTimeZone();
    ScopedTimeZone(const ScopedTimeZone&) = delete;
    ScopedTimeZone& operator=(const ScopedTimeZone&) = delete;

private:
    std::optional<std::string> previous_;
};

}  // namespace hot_backup
