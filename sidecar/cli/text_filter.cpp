#include "sidecar/cli/text_filter.hpp"

#include "sidecar/base/error.hpp"

namespace hot_backup {
namespace {

// Enough for every sensible expression, and over in some milliseconds for one that is not.
constexpr std::uint32_t most_steps = 1'000'000;
constexpr auto another_filter = "Use a shorter filter, or omit --regex.";

Pattern compile(const std::string& wanted, TextFilter::Syntax syntax) {
    const bool is_text = syntax == TextFilter::Syntax::text;
    try {
        return {wanted, {is_text, true, true, most_steps}};
    } catch (const Error& error) {
        throw Error(ErrorCode::usage,
                    "the filter \"" + wanted + "\" is not " +
                        (is_text ? "valid UTF-8: " : "a valid regular expression: ") + error.what(),
                    is_text ? "Write it in UTF-8." : another_filter);
    }
}

}  // namespace

TextFilter::TextFilter(const std::string& wanted, Syntax syntax)
    : pattern_(compile(wanted, syntax)) {}

bool TextFilter::matches(std::string_view text) const {
    try {
        return pattern_.matches(text);
    } catch (const Error& error) {
        throw Error(
            ErrorCode::usage,
            "the filter cannot be compared with \"" + std::string(text) + "\": " + error.what(),
            another_filter);
    }
}

}  // namespace hot_backup
