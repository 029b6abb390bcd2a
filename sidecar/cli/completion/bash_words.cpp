#include "sidecar/cli/completion/bash_words.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view special_in_double_quotes = "\\\"$`";
constexpr std::string_view special_without_quotes = " !\"#$&'()*;<>?[\\]^`{|}~";

std::string bash_quoted(std::string_view text, char quote) {
    const auto special = quote == 0     ? special_without_quotes
                         : quote == '"' ? special_in_double_quotes
                                        : "";
    std::string result;
    for (const char character : text) {
        if ((quote == '\'' && character == quote) || (quote == '"' && character == '!')) {
            result += {quote, '\\', character, quote};
        } else if (special.contains(character)) {
            result += {'\\', character};
        } else {
            result += character;
        }
    }
    // Readline takes a quote at either end for the one that opens or closes the word.
    if (quote != 0 && result.starts_with(quote)) {
        result.insert(0, 1, quote);
    }
    if (quote != 0 && result.ends_with(quote)) {
        result += quote;
    }
    return result;
}

}  // namespace

BashWords split_bash_words(std::string_view line) {
    BashWords split{{""}};
    auto& [words, quote] = split;
    for (std::size_t at = 0; at < line.size(); ++at) {
        const char character = line[at];
        const auto next = line.substr(at + 1, 1);
        if (character == '\\' &&
            (quote == 0 || (quote == '"' && special_in_double_quotes.contains(next)))) {
            words.back() += next;
            ++at;
        } else if (quote == 0 ? character == '"' || character == '\'' : character == quote) {
            quote = quote == 0 ? character : '\0';
        } else if (quote != 0 || (character != ' ' && character != '\t' && character != '\n')) {
            words.back() += character;
        } else if (!words.back().empty()) {
            words.emplace_back();
        }
    }
    return split;
}

std::optional<std::string> bash_replacement(std::string_view line, std::string_view tail,
                                            const std::string& name) {
    if (!line.ends_with(tail)) {
        return std::nullopt;
    }
    const auto typed = split_bash_words(line).words.back();
    const auto kept = split_bash_words(line.substr(0, line.size() - tail.size()));
    const auto word = (typed.starts_with("--") ? typed.substr(0, typed.find('=') + 1) : "") + name;
    if (!word.starts_with(typed) || !word.starts_with(kept.words.back())) {
        return std::nullopt;
    }
    return bash_quoted(word.substr(kept.words.back().size()), kept.open_quote);
}

}  // namespace hot_backup
