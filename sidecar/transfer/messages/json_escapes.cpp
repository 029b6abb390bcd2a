#include "sidecar/transfer/messages/json_escapes.hpp"

#include "sidecar/base/text.hpp"

#include <charconv>

namespace hot_backup {
namespace {

constexpr std::size_t unicode_escape_size = 6;

std::optional<std::uint32_t> escaped_code_unit(std::string_view text) {
    if (text.size() < unicode_escape_size || !text.starts_with("\\u")) {
        return std::nullopt;
    }
    std::uint32_t unit = 0;
    const auto* end = text.data() + unicode_escape_size;
    return std::from_chars(text.data() + 2, end, unit, 16).ptr == end ? std::optional(unit)
                                                                      : std::nullopt;
}

// `text` starts with a backslash. Returns the number of bytes consumed.
std::size_t append_resolved_escape(std::string& out, std::string_view text) {
    constexpr std::string_view letters = "\"\\/bfnrt";
    constexpr std::string_view meanings = "\"\\/\b\f\n\r\t";
    constexpr std::uint32_t high = 0xD800;
    constexpr std::uint32_t low = 0xDC00;
    constexpr std::uint32_t surrogates_end = 0xE000;
    if (const auto unit = escaped_code_unit(text)) {
        if (*unit < high || *unit >= surrogates_end) {
            append_utf8(out, *unit);
            return unicode_escape_size;
        }
        const auto second = escaped_code_unit(text.substr(unicode_escape_size)).value_or(0);
        if (*unit < low && second >= low && second < surrogates_end) {
            append_utf8(out, 0x10000 + ((*unit - high) << 10U) + (second - low));
            return 2 * unicode_escape_size;
        }
    } else if (text.size() > 1 && letters.contains(text[1])) {
        out += meanings[letters.find(text[1])];
        return 2;
    }
    out += '\\';
    return 1;
}

}  // namespace

std::optional<std::string> resolve_json_escapes(std::string_view text) {
    const auto first = text.find_first_not_of(" \t\r\n");
    if (first == std::string_view::npos ||
        (text[first] != '{' && text[first] != '[' && text[first] != '"')) {
        return std::nullopt;
    }
    std::string resolved;
    auto rest = text;
    for (auto at = rest.find('\\'); at != std::string_view::npos; at = rest.find('\\')) {
        resolved += rest.substr(0, at);
        rest.remove_prefix(at + append_resolved_escape(resolved, rest.substr(at)));
    }
    // Every escape is longer than its character.
    if (resolved.size() + rest.size() == text.size()) {
        return std::nullopt;
    }
    resolved += rest;
    return resolved;
}

}  // namespace hot_backup
