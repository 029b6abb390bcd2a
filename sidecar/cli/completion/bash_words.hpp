// Bash words: removes and adds quotes, which bash leaves to a completion function. Nothing is
// expanded.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct BashWords {
    std::vector<std::string> words;  // the last is unfinished, and may be empty
    char open_quote = 0;
};
BashWords split_bash_words(std::string_view line);

// The text that replaces `tail`, the end of `line`, so that the line's last word, or its value
// after --option=, becomes `name`. Nothing: the name does not begin with what was typed.
std::optional<std::string> bash_replacement(std::string_view line, std::string_view tail,
                                            const std::string& name);

}  // namespace hot_backup
