#include "sidecar/base/time_zone.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"

#include <ctime>
#include <filesystem>
#include <stdexcept>

namespace hot_backup {
namespace {

const std::string& zone_directory() {
    static const auto directory = environment_value("TZDIR").value_or("/usr/share/zoneinfo");
    return directory;
}

}  // namespace

TimeZone::TimeZone(const std::string& name) {
    const auto& directory = zone_directory();
    // The library would use a copy of its own, which the plugin cannot read.
    if (std::error_code error; !std::filesystem::exists(directory + "/Europe", error)) {
        throw Error(ErrorCode::usage,
                    "cannot load time zone \"" + name + "\": the time zone database " + directory +
                        " is missing",
                    "Install the tzdata package, or use UTC.");
    }
    try {
        named_ = std::chrono::locate_zone(name);
    } catch (const std::runtime_error&) {
        throw Error(ErrorCode::usage, "unknown time zone \"" + name + '"',
                    "Use UTC or a name from " + directory + ", such as Europe/Berlin.");
    }
}

std::chrono::seconds TimeZone::offset_at(Timestamp time) const {
    return named_ != nullptr ? named_->get_info(time).offset : local_offset(time);
}

std::string TimeZone::abbreviation_at(Timestamp time) const {
    if (named_ != nullptr) {
        return named_->get_info(time).abbrev;
    }
    const std::time_t seconds =
        std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
    std::tm local{};
    return ::localtime_r(&seconds, &local) != nullptr ? local.tm_zone : "";
}

}  // namespace hot_backup

// libstdc++ asks this function for its database, and ignores TZDIR.
namespace __gnu_cxx {  // NOLINT(bugprone-reserved-identifier)

const char* zoneinfo_dir_override() {
    return hot_backup::zone_directory().c_str();
}

}  // namespace __gnu_cxx
