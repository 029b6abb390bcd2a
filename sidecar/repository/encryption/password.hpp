// Passwords: the bytes that are stretched into a key. docs/internals/format.md, "Key files".
//
// `input` is what a file, a command or a terminal delivered. The password is its first line.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// In characters, for new passwords.
inline constexpr std::size_t minimum_password_length = 12;

// The first line, decoded but not normalized.
std::string password_line(std::string_view input);
// The input for deriving a new key: the same for every encoding and normal form of a password.
std::string canonical_password(std::string_view input);
// The canonical password, then each other byte string that a release before 1.0.0 may have
// stretched: it took the first line as it was, with its byte order mark.
std::vector<std::string> password_variants(std::string_view input);

bool is_short_password(std::string_view input);

}  // namespace hot_backup
