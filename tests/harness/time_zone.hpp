// The local time of the test itself, for as long as it lives.
#pragma once

#include <chrono>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>

namespace harness {

// A zone in which it is about 12:05 now, so that no schedule is due and no day ends in the test.
inline std::string zone_at_noon() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const auto minutes = now / std::chrono::minutes(1) % 1440 - 725;
    return std::string(minutes < 0 ? "TEST-" : "TEST") + std::to_string(std::abs(minutes) / 60) +
           ':' + std::to_string(std::abs(minutes) % 60);
}

// The local time of a zone in the notation of POSIX, which needs no time zone database.
class TimeZone {
public:
    explicit TimeZone(const char* text) {
        const char* before = std::getenv("TZ");
        if (before != nullptr) {
            before_ = before;
        }
        ::setenv("TZ", text, 1);
        ::tzset();
    }
    TimeZone(const TimeZone&) = delete;
    TimeZone& operator=(const TimeZone&) = delete;
    ~TimeZone() {
        if (before_) {
            ::setenv("TZ", before_->c_str(), 1);
        } else {
            ::unsetenv("TZ");
        }
        ::tzset();
    }

private:
    std::optional<std::string> before_;
};

}  // namespace harness
