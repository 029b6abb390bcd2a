// Byte scans: the loops that see every byte of every message, 16 bytes at a time.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace hot_backup {

// Like text.find(wanted), but fast even if the first byte is common, and linear in the worst case.
std::size_t find_bytes(std::string_view text, std::string_view wanted) noexcept;

// The number of leading bytes below 0x80.
std::size_t ascii_prefix(std::string_view bytes) noexcept;
// The number of leading bytes from ' ' to '~'.
std::size_t printable_ascii_prefix(std::string_view bytes) noexcept;

// Appends valid UTF-8 as a JSON string, with the same escapes as to_line().
void append_json_string(std::string& out, std::string_view text);

}  // namespace hot_backup
