// Text encoding: converts the raw bytes of names and arguments to text that JSON can carry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// How many bytes at the start of `bytes` are well-formed UTF-8 (RFC 3629: no overlong forms, no
// surrogates).
std::size_t valid_utf8_prefix(std::string_view bytes) noexcept;
bool is_utf8(std::string_view bytes) noexcept;
constexpr bool is_utf8_continuation(char byte) noexcept {
    return (static_cast<unsigned char>(byte) & 0xC0U) == 0x80U;
}
// The number of code points in well-formed UTF-8.
std::size_t count_code_points(std::string_view text) noexcept;
// A byte that is no part of well-formed UTF-8 counts as the code point of its value.
std::u32string code_points(std::string_view bytes);
// Appends nothing for a value above U+10FFFF.
void append_utf8(std::string& text, std::uint32_t code_point);

inline constexpr std::string_view replacement_character = "\xEF\xBF\xBD";  // U+FFFD
// The text with that in the place of each byte that is no part of well-formed UTF-8.
std::string replace_invalid_utf8(std::string_view bytes);

// Two hexadecimal digits for each byte.
enum class LetterCase { lower, upper };
std::string to_hex(std::string_view bytes, LetterCase letters = LetterCase::lower);
// Fills `bytes`; false unless `text` is exactly that many bytes in lower-case digits.
bool decode_hex(std::string_view text, std::span<char> bytes) noexcept;

// RFC 4648 with padding, on one line.
std::string to_base64(std::string_view bytes);
// The bytes of that; nothing when it is anything else.
std::optional<std::string> from_base64(std::string_view text);

// The string that RabbitMQ exports for the value of an AMQP argument (rabbit_misc:utf8_safe/1): the
// text itself, or "Not UTF-8, base64 is: ..." with a line feed after each 76 characters of base64.
std::string exported_argument(std::string_view bytes);

// `text` without the characters of `around` at both ends; a view into it.
std::string_view trimmed(std::string_view text, std::string_view around = " \t\r") noexcept;
// Converts A to Z only, whatever the locale.
std::string to_ascii_lower(std::string_view text);
std::string joined(const std::vector<std::string>& texts, std::string_view separator);

// "41.2 MB", "812 B": powers of 1,000, at most four digits.
std::string format_bytes(std::uint64_t bytes);
// "5012 MB": one unit for sizes that a message compares, such as free and needed space.
std::string megabytes(std::uint64_t bytes);

}  // namespace hot_backup
