// A key as text: what a key file holds, and what is printed to be kept on paper.
// docs/internals/format.md, "Key files".
//
// Four lines of sixteen letters and digits, each with check characters of its own, so that who
// types it in again is told which line is wrong.
#pragma once

#include "sidecar/base/crypto.hpp"

#include <stdexcept>
#include <string>
#include <string_view>

namespace hot_backup {

// What is wrong with a text, for people: "its line 2 was mistyped".
class BadKeyText : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Four lines: "9M3K-W0QX-7TRE-1ZPA".
std::string key_to_text(const Secret& key);
// Case, blanks and dashes do not matter, nor lines that begin with '#', and O, I and L are taken
// for the digits that they look like. The four lines may be joined into one. Throws BadKeyText.
Secret key_from_text(std::string_view file);

}  // namespace hot_backup
