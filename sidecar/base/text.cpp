#include "sidecar/base/text.hpp"

#include "sidecar/base/byte_scan.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>

namespace hot_backup {
namespace {

constexpr std::string_view base64_alphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::size_t base64_line = 76;
constexpr std::string_view hex_digits = "0123456789abcdef";
constexpr std::string_view upper_hex_digits = "0123456789ABCDEF";

// By a table: the digits of a digest are random, and a branch on them is mispredicted.
int hex_value(char digit) {
    static constexpr auto values = [] {
        std::array<int, 256> table{};
        table.fill(-1);
        for (std::size_t value = 0; value < hex_digits.size(); ++value) {
            table[static_cast<unsigned char>(hex_digits[value])] = static_cast<int>(value);
        }
        return table;
    }();
    return values[static_cast<unsigned char>(digit)];
}

std::uint32_t code_unit_at(std::string_view bytes, std::size_t n) noexcept {
    return static_cast<unsigned char>(bytes[n]);
}

// The length of the multibyte sequence at the start of `bytes` (never empty), or 0 when it is
// malformed.
std::size_t sequence_length(std::string_view bytes) noexcept {
    const auto lead = code_unit_at(bytes, 0);
    // The second byte's range is what rules out overlong forms, surrogates and code points beyond
    // U+10FFFF.
    std::size_t length = 0;
    std::uint32_t low = 0x80;
    std::uint32_t high = 0xBF;
    if (lead >= 0xC2 && lead <= 0xDF) {
        length = 2;
    } else if (lead >= 0xE0 && lead <= 0xEF) {
        length = 3;
        low = lead == 0xE0 ? 0xA0 : low;
        high = lead == 0xED ? 0x9F : high;
    } else if (lead >= 0xF0 && lead <= 0xF4) {
        length = 4;
        low = lead == 0xF0 ? 0x90 : low;
        high = lead == 0xF4 ? 0x8F : high;
    }
    if (length == 0 || bytes.size() < length || code_unit_at(bytes, 1) < low ||
        code_unit_at(bytes, 1) > high) {
        return 0;
    }
    for (std::size_t n = 2; n < length; ++n) {
        if (!is_utf8_continuation(bytes[n])) {
            return 0;
        }
    }
    return length;
}

}  // namespace

std::size_t valid_utf8_prefix(std::string_view bytes) noexcept {
    std::size_t valid = 0;
    while (valid < bytes.size()) {
        const auto rest = bytes.substr(valid);
        const auto length =
            code_unit_at(rest, 0) < 0x80 ? ascii_prefix(rest) : sequence_length(rest);
        if (length == 0) {
            break;
        }
        valid += length;
    }
    return valid;
}

bool is_utf8(std::string_view bytes) noexcept {
    return valid_utf8_prefix(bytes) == bytes.size();
}

std::size_t count_code_points(std::string_view text) noexcept {
    return text.size() -
           static_cast<std::size_t>(std::ranges::count_if(text, is_utf8_continuation));
}

void append_utf8(std::string& text, std::uint32_t code_point) {
    const auto byte = [&](std::uint32_t value) { text += static_cast<char>(value); };
    if (code_point < 0x80) {
        byte(code_point);
    } else if (code_point < 0x800) {
        byte(0xC0U | code_point >> 6);
        byte(0x80U | (code_point & 0x3FU));
    } else if (code_point < 0x10000) {
        byte(0xE0U | code_point >> 12);
        byte(0x80U | (code_point >> 6 & 0x3FU));
        byte(0x80U | (code_point & 0x3FU));
    } else {
        byte(0xF0U | code_point >> 18);
        byte(0x80U | (code_point >> 12 & 0x3FU));
        byte(0x80U | (code_point >> 6 & 0x3FU));
        byte(0x80U | (code_point & 0x3FU));
    }
}

std::string replace_invalid_utf8(std::string_view bytes) {
    std::string text;
    while (!bytes.empty()) {
        const auto valid = valid_utf8_prefix(bytes);
        text += bytes.substr(0, valid);
        bytes.remove_prefix(valid);
        if (!bytes.empty()) {
            text += replacement_character;
            bytes.remove_prefix(1);
        }
    }
    return text;
}

std::string to_hex(std::string_view bytes, LetterCase letters) {
    const auto digits = letters == LetterCase::lower ? hex_digits : upper_hex_digits;
    std::string text;
    text.reserve(2 * bytes.size());
    for (std::size_t n = 0; n < bytes.size(); ++n) {
        text += digits[code_unit_at(bytes, n) >> 4U];
        text += digits[code_unit_at(bytes, n) & 15U];
    }
    return text;
}

bool decode_hex(std::string_view text, std::span<char> bytes) noexcept {
    if (text.size() != 2 * bytes.size()) {
        return false;
    }
    for (std::size_t n = 0; n < bytes.size(); ++n) {
        const int high = hex_value(text[2 * n]);
        const int low = hex_value(text[2 * n + 1]);
        if (high < 0 || low < 0) {
            return false;
        }
        bytes[n] = static_cast<char>(high * 16 + low);
    }
    return true;
}

std::string to_base64(std::string_view bytes) {
    std::string text((bytes.size() + 2) / 3 * 4, '=');
    char* next = text.data();
    for (std::size_t n = 0; n < bytes.size(); n += 3) {
        const auto left = bytes.size() - n;
        const std::uint32_t group = code_unit_at(bytes, n) << 16U |
                                    (left > 1 ? code_unit_at(bytes, n + 1) << 8U : 0U) |
                                    (left > 2 ? code_unit_at(bytes, n + 2) : 0U);
        *next++ = base64_alphabet[group >> 18U];
        *next++ = base64_alphabet[group >> 12U & 63U];
        *next++ = left > 1 ? base64_alphabet[group >> 6U & 63U] : '=';
        *next++ = left > 2 ? base64_alphabet[group & 63U] : '=';
    }
    return text;
}

std::optional<std::string> from_base64(std::string_view text) {
    if (text.size() % 4 != 0) {
        return std::nullopt;
    }
    const auto padding = text.size() - std::min(text.find_last_not_of('=') + 1, text.size());
    if (padding > 2) {
        return std::nullopt;
    }
    std::string bytes;
    bytes.reserve(text.size() / 4 * 3);
    std::uint32_t group = 0;
    for (std::size_t n = 0; n < text.size(); ++n) {
        const bool is_padding = n >= text.size() - padding;
        const auto value = is_padding ? 0 : base64_alphabet.find(text[n]);
        if (value == std::string_view::npos) {
            return std::nullopt;
        }
        group = group << 6U | static_cast<std::uint32_t>(value);
        if (n % 4 == 3) {
            for (const auto shift : {16U, 8U, 0U}) {
                bytes += static_cast<char>(group >> shift & 0xFFU);
            }
        }
    }
    bytes.resize(bytes.size() - padding);
    return bytes;
}

std::string exported_argument(std::string_view bytes) {
    if (is_utf8(bytes)) {
        return std::string(bytes);
    }
    std::string text = "Not UTF-8, base64 is: ";
    const auto encoded = to_base64(bytes);
    std::size_t n = 0;
    for (; encoded.size() - n >= base64_line; n += base64_line) {
        text.append(encoded, n, base64_line).push_back('\n');
    }
    return text.append(encoded, n);
}

std::string_view trimmed(std::string_view text, std::string_view around) noexcept {
    text.remove_prefix(std::min(text.find_first_not_of(around), text.size()));
    return text.substr(0, text.find_last_not_of(around) + 1);
}

std::string to_ascii_lower(std::string_view text) {
    std::string lower(text);
    for (char& letter : lower) {
        if (letter >= 'A' && letter <= 'Z') {
            letter = static_cast<char>(letter - 'A' + 'a');
        }
    }
    return lower;
}

std::string joined(const std::vector<std::string>& texts, std::string_view separator) {
    std::string all;
    for (std::size_t n = 0; n < texts.size(); ++n) {
        all.append(n == 0 ? "" : separator).append(texts[n]);
    }
    return all;
}

std::string format_bytes(std::uint64_t bytes) {
    constexpr std::array units{"B", "kB", "MB", "GB", "TB", "PB", "EB"};
    if (bytes < 1000) {
        return std::to_string(bytes) + " B";
    }
    double value = static_cast<double>(bytes);
    std::size_t unit = 0;
    while (value >= 999.95 && unit + 1 < units.size()) {
        value /= 1000;
        ++unit;
    }
    std::array<char, 32> text{};
    std::snprintf(text.data(), text.size(), "%.1f %s", value, units[unit]);
    return text.data();
}

std::string megabytes(std::uint64_t bytes) {
    return std::to_string(bytes / 1'000'000) + " MB";
}

}  // namespace hot_backup
