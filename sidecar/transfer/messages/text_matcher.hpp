// Text matcher: finds a string or a regular expression in bytes that need not be UTF-8.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// This error aborts a search, because every further message could take as long to match.
class MatchLimitExceeded : public Error {
public:
    using Error::Error;
};

// Not thread-safe. Matching may throw MatchLimitExceeded.
class TextMatcher {
public:
    // Error usage: the expression is invalid, or an option is set and `wanted` is not UTF-8.
    TextMatcher(std::string wanted, bool ignore_case, bool regex = false);

    // An excerpt around the first match.
    std::optional<std::string> find(std::string_view bytes) const;
    bool equals(std::string_view bytes) const;

private:
    std::optional<std::string_view> find_pattern(std::string_view text) const;

    std::string wanted_;
    std::optional<Pattern> pattern_;  // none: bytes are compared
};

// About 200 bytes of `text` around `match`, which is a view into it. Splits no character.
std::string excerpt_around(std::string_view text, std::string_view match);

}  // namespace hot_backup
