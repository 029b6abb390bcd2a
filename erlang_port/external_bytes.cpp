#include "erlang_port/external_bytes.hpp"

#include "sidecar/base/error.hpp"

#include <charconv>
#include <cmath>
#include <string>

namespace erlang {

std::optional<double> parse_old_float(std::string_view digits) noexcept {
    const auto text = digits.substr(0, digits.find('\0'));
    double value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc() || end != text.data() + text.size() || !std::isfinite(value)) {
        return std::nullopt;
    }
    return value;
}

void malformed_term(std::string_view what, std::size_t offset) {
    throw hot_backup::Error(
        hot_backup::ErrorCode::failed,
        "malformed Erlang term at byte " + std::to_string(offset) + ": " + std::string(what),
        "Check that the plugin and the CLI are the same version. If the data came from a backup, "
        "verify the backup.");
}

}  // namespace erlang
