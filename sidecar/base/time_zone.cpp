#include "sidecar/base/time_zone.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <cctype>
#include <ctime>
#include <filesystem>
#include <fstream>

namespace hot_backup {
namespace {

std::string zone_directory() {
    return environment_value("TZDIR").value_or("/usr/share/zoneinfo");
}

bool is_zone_name(const std::string& name) {
    return !name.starts_with('/') && std::ranges::all_of(name, [](unsigned char letter) {
        return std::isalnum(letter) != 0 ||
               std::string_view("/_+-").contains(static_cast<char>(letter));
    });
}

}  // namespace

void check_time_zone(const std::string& name) {
    const auto directory = zone_directory();
    std::string magic(4, '\0');
    if (is_zone_name(name) && std::ifstream(directory + '/' + name).read(magic.data(), 4) &&
        magic == "TZif") {
        return;
    }
    std::error_code error;
    if (!std::filesystem::exists(directory + "/Europe", error)) {
        throw Error(ErrorCode::usage,
                    "cannot load time zone \"" + name + "\": the time zone database " + directory +
                        " is missing",
                    "Install the tzdata package, or use UTC.");
    }
    throw Error(ErrorCode::usage, "unknown time zone \"" + name + '"',
                "Use UTC or a name from " + directory + ", such as Europe/Berlin.");
}

ScopedTimeZone::ScopedTimeZone(const std::string& name) {
    check_time_zone(name);
    // An empty TZ is UTC, unlike an unset one.
    if (const char* previous = std::getenv("TZ")) {
        previous_ = previous;
    }
    ::setenv("TZ", (':' + name).c_str(), 1);
    ::tzset();
}

ScopedTimeZone::~ScopedTimeZone() {
    if (previous_) {
        ::setenv("TZ", previous_->c_str(), 1);
    } else {
        ::unsetenv("TZ");
    }
    ::tzset();
}

}  // namespace hot_backup
