#include "erlang_port/external_bytes.hpp"

#include "sidecar/base/error.hpp"

#include <array>
#include <string>

namespace erlang {

std::string_view item_of_byte(char byte) noexcept {
    constexpr std::size_t item_length = 2;
    static const auto items = [] {
        std::array<char, 256 * item_length> all{};
        int index = 0;
        for (long value = 0; value < 256; ++value) {
            ei_encode_long(all.data(), &index, value);
        }
        return all;
    }();
    return {items.data() + item_length * static_cast<unsigned char>(byte), item_length};
}

void malformed_term(std::string_view what, std::size_t offset) {
    throw hot_backup::Error(
        hot_backup::ErrorCode::failed,
        "malformed Erlang term at byte " + std::to_string(offset) + ": " + std::string(what),
        "Check that the plugin and the CLI are the same version. If the data came from a backup, "
        "verify the backup.");
}

}  // namespace erlang
