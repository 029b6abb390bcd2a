// Shell quoting: for commands that the program prints for the operator to run.
#pragma once

#include <string>
#include <string_view>

namespace hot_backup {

// The text as one word of a POSIX shell's command line.
inline std::string shell_word(const std::string& text) {
    constexpr std::string_view plain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@%+=:,./-";
    if (!text.empty() && text.find_first_not_of(plain) == std::string::npos) {
        return text;
    }
    std::string result = "'";
    for (const char c : text) {
        result += c == '\'' ? "'\\''" : std::string{c};
    }
    return result + "'";
}

}  // namespace hot_backup
