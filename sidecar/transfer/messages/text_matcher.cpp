#include "sidecar/transfer/messages/text_matcher.hpp"

#include "sidecar/base/byte_scan.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>

namespace hot_backup {

TextMatcher::TextMatcher(std::string wanted, bool ignore_case, bool regex)
    : wanted_(std::move(wanted)) {
    if (!ignore_case && !regex) {
        return;
    }
    try {
        pattern_.emplace(wanted_, Pattern::Options{.literal = !regex,
                                                   .any_case = ignore_case,
                                                   .unicode = true,
                                                   .limit_total_work = regex});
    } catch (const Error& error) {
        throw Error(ErrorCode::usage,
                    std::string(regex ? "invalid regular expression" : "invalid search text") +
                        " \"" + replace_invalid_utf8(wanted_) + "\": " + error.what(),
                    regex ? "Use PCRE2 syntax, or omit --regex to search for the text itself."
                          : "Omit --ignore-case to compare bytes.");
    }
}

std::optional<std::string> TextMatcher::find(std::string_view bytes) const {
    if (!pattern_) {
        const auto at = find_bytes(bytes, wanted_);
        if (at == std::string_view::npos) {
            return std::nullopt;
        }
        return excerpt_around(bytes, bytes.substr(at, wanted_.size()));
    }
    if (!is_utf8(bytes)) {
        const auto valid = replace_invalid_utf8(bytes);
        return find(valid);
    }
    const auto match = find_pattern(bytes);
    return match ? std::optional(excerpt_around(bytes, *match)) : std::nullopt;
}

bool TextMatcher::equals(std::string_view bytes) const {
    return pattern_ ? is_utf8(bytes) && find_pattern(bytes) == bytes : bytes == wanted_;
}

std::optional<std::string_view> TextMatcher::find_pattern(std::string_view text) const try {
    return pattern_->find(text);
} catch (const Error& error) {
    throw MatchLimitExceeded(
        ErrorCode::usage,
        "the regular expression \"" + wanted_ + "\" is too expensive for a text of " +
            format_bytes(text.size()) + " in a message: " + error.what(),
        "Simplify it: start with literal text, and avoid nested repetition such as (a+)+.");
}

std::string excerpt_around(std::string_view text, std::string_view match) {
    constexpr std::size_t length = 200;
    constexpr std::size_t lead = 60;
    const auto at = static_cast<std::size_t>(match.data() - text.data());
    auto begin = at + match.size() <= length ? 0 : at - std::min(at, lead);
    auto end = std::min(begin + length, text.size());
    for (int step = 0; step < 3; ++step) {
        begin -= begin > 0 && is_utf8_continuation(text[begin]) ? 1U : 0U;
        end += end < text.size() && is_utf8_continuation(text[end]) ? 1U : 0U;
    }
    return std::string(text.substr(begin, end - begin));
}

}  // namespace hot_backup
