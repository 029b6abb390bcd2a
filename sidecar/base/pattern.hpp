// Patterns: Perl-compatible regular expressions, as RabbitMQ uses for policies and lists. The only
// place that includes PCRE2.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// A compiled pattern, which matches anywhere in a string. Not thread-safe.
class Pattern {
public:
    struct Options {
        bool literal = false;   // match a literal string, not an expression
        bool any_case = false;  // case-insensitive
        bool unicode = false;   // match UTF-8 characters instead of bytes
        std::uint32_t most_steps = 10'000'000;
        // `most_steps` starts again at each position of the text, so it allows quadratic time. This
        // limits a whole search, and makes it slower.
        bool limit_total_work = false;
    };

    // Throws Error (usage) for an invalid expression, with the cause and its position.
    Pattern(std::string_view expression, const Options& options);
    ~Pattern();
    Pattern(Pattern&&) noexcept;
    Pattern& operator=(Pattern&&) noexcept;

    // Throws Error (usage) if the step limit is exceeded, or if required UTF-8 is invalid.
    bool matches(std::string_view text) const;
    // The first match, as a view into the text. Throws like matches().
    std::optional<std::string_view> find(std::string_view text) const;

    // The matched text, then each capture group. A group that did not take part is empty.
    using Groups = std::vector<std::string>;
    // All non-empty matches that do not overlap, in order. Throws like matches().
    std::vector<Groups> find_all(std::string_view text) const;

private:
    struct Compiled;
    std::unique_ptr<Compiled> compiled_;
};

}  // namespace hot_backup
