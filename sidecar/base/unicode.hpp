// Unicode: byte order marks, UTF-16, normalization and width. The wrapper of utf8proc.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

inline constexpr std::string_view utf8_byte_order_mark = "\xEF\xBB\xBF";
inline constexpr std::string_view utf16le_byte_order_mark = "\xFF\xFE";
inline constexpr std::string_view utf16be_byte_order_mark = "\xFE\xFF";

// Returns nothing if `bytes` is not well-formed UTF-16.
std::optional<std::string> utf16_to_utf8(std::string_view bytes, bool big_endian);

// The text of a file, without a leading byte order mark. Well-formed UTF-16 that begins with one
// is converted to UTF-8; any other bytes stay as they are.
std::string decode_text_file(std::string_view bytes);
// Encodes valid UTF-8 text as Windows PowerShell does: in UTF-16LE, with a byte order mark.
std::string to_utf16_file(std::string_view text);

enum class NormalForm { nfc, nfd, nfkc, nfkd };
// Bytes that are not well-formed UTF-8 are returned unchanged.
std::string normalize(std::string_view text, NormalForm form);

// The columns that the text takes in a terminal. A byte that is not UTF-8 takes one.
std::size_t display_width(std::string_view text);

}  // namespace hot_backup
