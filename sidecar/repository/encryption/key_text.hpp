// Key text: the encoding of a key in key files and paper copies. docs/internals/format.md, "Key
// files".
//
// Four lines of sixteen letters and digits. Each line has its own check characters, so a typing
// error can be reported by line.
#pragma once

#include "sidecar/base/crypto.hpp"

#include <stdexcept>
#include <string>
#include <string_view>

namespace hot_backup {

// Invalid key text. The message is for the user: "its line 2 was mistyped".
class BadKeyText : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// In a recovery file, the key is between -----BEGIN key----- and -----END key-----.
inline constexpr std::string_view key_block_name = "key";

// Formats the key as four lines such as "9M3K-W0QX-7TRE-1ZPA".
std::string key_to_text(const Secret& key);
// Case, blanks and dashes do not matter, nor lines that begin with '#', and O, I and L are taken
// for the digits that they look like. The four lines may be joined into one. Of a recovery file,
// only the key is read. Throws BadKeyText.
Secret key_from_text(std::string_view file);

}  // namespace hot_backup
