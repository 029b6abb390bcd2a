#include "sidecar/base/text.hpp"

#include "sidecar/base/byte_scan.hpp"

#include <openssl/evp.h>
#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <format>
#include <stdexcept>
#include <utility>

namespace hot_backup {
namespace {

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

const unsigned char* unsigned_bytes(std::string_view bytes) noexcept {
    return reinterpret_cast<const unsigned char*>(bytes.data());
}

// The length of the character at the start of `bytes` (never empty), or 0 when it is malformed.
std::size_t sequence_length(std::string_view bytes, utf8proc_int32_t& code_point) noexcept {
    const auto length = utf8proc_iterate(unsigned_bytes(bytes), std::ssize(bytes), &code_point);
    return length < 0 ? 0 : static_cast<std::size_t>(length);
}

// OpenSSL counts in int, which has room for the largest message.
int base64_size(std::string_view text) {
    if (!std::in_range<int>(text.size())) {
        throw std::length_error("too much data for base64");
    }
    return static_cast<int>(text.size());
}

}  // namespace

std::size_t valid_utf8_prefix(std::string_view bytes) noexcept {
    std::size_t valid = 0;
    while (valid < bytes.size()) {
        const auto rest = bytes.substr(valid);
        utf8proc_int32_t ignored = 0;
        const auto length =
            code_unit_at(rest, 0) < 0x80 ? ascii_prefix(rest) : sequence_length(rest, ignored);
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

std::u32string code_points(std::string_view bytes) {
    std::u32string points;
    while (!bytes.empty()) {
        utf8proc_int32_t point = 0;
        const auto length = sequence_length(bytes, point);
        points += length == 0 ? code_unit_at(bytes, 0) : static_cast<char32_t>(point);
        bytes.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return points;
}

void append_utf8(std::string& text, std::uint32_t code_point) {
    std::array<utf8proc_uint8_t, 4> units{};
    const auto length =
        utf8proc_encode_char(static_cast<utf8proc_int32_t>(code_point), units.data());
    text.append(reinterpret_cast<const char*>(units.data()), static_cast<std::size_t>(length));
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
    std::string text((bytes.size() + 2) / 3 * 4, '\0');
    // It also writes the string's terminating zero.
    EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()), unsigned_bytes(bytes),
                    base64_size(bytes));
    return text;
}

std::optional<std::string> from_base64(std::string_view text) {
    // OpenSSL accepts padding anywhere, and decodes it as zeros.
    const auto padding = text.substr(std::min(text.find('='), text.size()));
    if (text.size() % 4 != 0 || !std::string_view("==").starts_with(padding)) {
        return std::nullopt;
    }
    if (text.empty()) {
        return std::string();
    }
    std::string bytes(text.size() / 4 * 3, '\0');
    const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                     unsigned_bytes(text), base64_size(text));
    // It is smaller if OpenSSL has skipped white space at either end.
    if (size != std::ssize(bytes)) {
        return std::nullopt;
    }
    bytes.resize(bytes.size() - padding.size());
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
    return std::format("{:.1f} {}", value, units[unit]);
}

std::string megabytes(std::uint64_t bytes) {
    return std::to_string(bytes / 1'000'000) + " MB";
}

}  // namespace hot_backup
