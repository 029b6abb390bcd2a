#include "sidecar/cli/output/printable.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/byte_scan.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>
#include <cstdint>

namespace hot_backup {
namespace {

struct Character {
    std::uint32_t code = 0;
    std::size_t size = 0;  // 0: not valid UTF-8
};

Character first_character(std::string_view text) {
    const std::uint32_t lead = static_cast<unsigned char>(text.front());
    if (lead < 0x80) {
        return {lead, 1};
    }
    const std::size_t size = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    if (valid_utf8_prefix(text.substr(0, size)) != size) {
        return {};
    }
    std::uint32_t code = lead & (0x7FU >> size);
    for (const char byte : text.substr(1, size - 1)) {
        code = (code << 6U) | (static_cast<unsigned char>(byte) & 0x3FU);
    }
    return {code, size};
}

bool is_terminal_control(std::uint32_t code) {
    return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
           (code >= 0x2066 && code <= 0x2069);
}

std::string escaped_text(std::string_view text, bool is_finished_output) {
    std::string result;
    result.reserve(text.size());
    while (!text.empty()) {
        const auto plain = printable_ascii_prefix(text);
        result += text.substr(0, plain);
        text.remove_prefix(plain);
        if (text.empty()) {
            break;
        }
        const auto [code, size] = first_character(text);
        if (size > 0 && (!is_terminal_control(code) || (is_finished_output && code == '\n'))) {
            result += text.substr(0, size);
        } else if (size == 0 || (size == 1 && !is_finished_output)) {
            result += "\\x" + to_hex(text.substr(0, 1));
        } else {
            result += "\\u" + to_hex(to_big_endian(code, 2));
        }
        text.remove_prefix(std::max<std::size_t>(size, 1));
    }
    return result;
}

}  // namespace

std::string printable(std::string_view text) {
    return escaped_text(text, false);
}

std::string escape_controls(std::string_view text) {
    return escaped_text(text, true);
}

std::streamsize EscapingFilter::xsputn(const char* text, std::streamsize size) {
    const auto safe = escape_controls({text, static_cast<std::size_t>(size)});
    const auto safe_size = static_cast<std::streamsize>(safe.size());
    return target_->sputn(safe.data(), safe_size) == safe_size ? size : 0;
}

EscapingFilter::int_type EscapingFilter::overflow(int_type character) {
    const char byte = traits_type::to_char_type(character);
    return character == traits_type::eof() || xsputn(&byte, 1) == 1
               ? traits_type::not_eof(character)
               : traits_type::eof();
}

}  // namespace hot_backup
