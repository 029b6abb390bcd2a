#include "sidecar/storage/s3/times.hpp"

#include <array>
#include <ctime>

namespace hot_backup {
namespace {

// What follows the part that `format` describes is left in `rest`.
std::optional<StoreTime> parse_utc(const std::string& text, const char* format, const char*& rest) {
    std::tm utc{};
    rest = ::strptime(text.c_str(), format, &utc);
    if (rest == nullptr) {
        return std::nullopt;
    }
    return std::chrono::time_point_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::from_time_t(::timegm(&utc)));
}

}  // namespace

std::optional<StoreTime> parse_http_date(const std::string& text) {
    const char* rest = nullptr;
    return parse_utc(text, "%a, %d %b %Y %H:%M:%S GMT", rest);
}

std::optional<StoreTime> parse_iso_time(const std::string& text) {
    const char* rest = nullptr;
    auto time = parse_utc(text, "%Y-%m-%dT%H:%M:%S", rest);
    if (time && *rest == '.') {
        int unit = 100;
        for (++rest; *rest >= '0' && *rest <= '9'; ++rest, unit /= 10) {
            *time += std::chrono::milliseconds((*rest - '0') * unit);
        }
    }
    return time && *rest == 'Z' ? time : std::nullopt;
}

std::string iso_time(std::chrono::sys_seconds time) {
    const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
    std::tm utc{};
    ::gmtime_r(&seconds, &utc);
    std::array<char, 32> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%SZ", &utc)};
}

}  // namespace hot_backup
