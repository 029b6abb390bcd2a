#include "sidecar/repository/encryption/key_text.hpp"

#include "sidecar/base/unicode.hpp"

#include <array>
#include <cctype>
#include <optional>
#include <vector>

namespace hot_backup {
namespace {

constexpr std::size_t key_lines = 4;
constexpr std::size_t bytes_in_line = Secret::size / key_lines;
constexpr std::size_t check_size = 2;
constexpr std::size_t line_length = 16;
constexpr std::size_t group_length = 4;
// Five bits each. Without letters that look like digits, and without U.
constexpr std::string_view key_letters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

// A line's checksum. It covers the line number (from 1), so swapped lines are detected.
std::string check_of_line(std::size_t number, std::string_view bytes) {
    return sha256(static_cast<char>(number) + std::string(bytes)).substr(0, check_size);
}

std::string encode_line(std::string_view bytes) {
    std::string text;
    unsigned bits = 0;
    unsigned count = 0;
    for (const char byte : bytes) {
        bits = (bits << 8U) | static_cast<std::uint8_t>(byte);
        for (count += 8; count >= 5; count -= 5) {
            text += key_letters[(bits >> (count - 5)) & 31U];
            text += text.size() % (group_length + 1) == group_length ? "-" : "";
        }
    }
    text.pop_back();
    return text;
}

std::string decode_line(std::string_view text) {
    std::string bytes;
    unsigned bits = 0;
    unsigned count = 0;
    for (const char letter : text) {
        bits = (bits << 5U) | static_cast<unsigned>(key_letters.find(letter));
        count += 5;
        if (count >= 8) {
            count -= 8;
            bytes += static_cast<char>((bits >> count) & 0xFFU);
        }
    }
    return bytes;
}

// Normalizes the characters of a line. Returns nothing if one is invalid.
std::optional<std::string> letters_of(std::string_view line) {
    std::string letters;
    for (const char typed : line) {
        const char letter = static_cast<char>(std::toupper(static_cast<unsigned char>(typed)));
        const char meant = letter == 'O' ? '0' : letter == 'I' || letter == 'L' ? '1' : letter;
        if (key_letters.contains(meant)) {
            letters += meant;
        } else if (!std::string_view(" \t\r-").contains(letter)) {
            return std::nullopt;
        }
    }
    return letters;
}

// The key's bytes in a line; nothing if its check characters do not match.
std::optional<std::string> checked_line(std::size_t number, std::string_view letters) {
    const std::string bytes = decode_line(letters);
    auto content = bytes.substr(0, bytes_in_line);
    return bytes.substr(bytes_in_line) == check_of_line(number, content)
               ? std::optional(std::move(content))
               : std::nullopt;
}

// One valid quarter tells a mistyped key from other text of that length, such as 32 bytes in hex.
bool is_key_on_one_line(std::string_view letters) {
    for (std::size_t line = 0; line < key_lines && letters.size() == key_lines * line_length;
         ++line) {
        if (checked_line(line + 1, letters.substr(line * line_length, line_length))) {
            return true;
        }
    }
    return false;
}

std::string_view key_block_or_all(std::string_view text) {
    const auto first_line = "-----BEGIN " + std::string(key_block_name) + "-----";
    const auto begin = text.find(first_line);
    if (begin == std::string_view::npos) {
        return text;
    }
    text.remove_prefix(begin + first_line.size());
    return text.substr(0, text.find("-----END "));
}

}  // namespace

std::string key_to_text(const Secret& key) {
    std::string text;
    for (std::size_t line = 0; line < key_lines; ++line) {
        const auto bytes = key.bytes().substr(line * bytes_in_line, bytes_in_line);
        text += encode_line(std::string(bytes) + check_of_line(line + 1, bytes)) + '\n';
    }
    return text;
}

Secret key_from_text(std::string_view file) {
    const std::string decoded = decode_text_file(file);
    std::string_view text = key_block_or_all(decoded);
    std::string key;
    std::size_t lines = 0;
    while (!text.empty()) {
        const auto line = text.substr(0, text.find_first_of("\r\n"));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        if (line.starts_with('#') || line.find_first_not_of(" \t\r") == std::string_view::npos) {
            continue;
        }
        const auto letters = letters_of(line);
        const bool whole_key = lines == 0 && letters && is_key_on_one_line(*letters);
        if (!whole_key && (!letters || letters->size() != line_length)) {
            throw BadKeyText(
                "line " + std::to_string(lines + 1) +
                " of the key does not have sixteen letters and digits, in groups of four");
        }
        for (std::size_t at = 0; at < letters->size(); at += line_length) {
            const auto content = checked_line(++lines, letters->substr(at, line_length));
            if (!content) {
                throw BadKeyText((whole_key ? "quarter " : "line ") + std::to_string(lines) +
                                 " of the key is mistyped or out of order");
            }
            key += *content;
        }
    }
    if (lines != key_lines) {
        throw BadKeyText("a key has four lines, and there are " + std::to_string(lines));
    }
    return Secret(key);
}

}  // namespace hot_backup
