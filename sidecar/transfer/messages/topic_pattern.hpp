// Topic pattern: matches routing keys like a binding of a topic exchange.
#pragma once

#include "sidecar/transfer/messages/text_matcher.hpp"

#include <vector>

namespace hot_backup {

class TopicPattern {
public:
    // Words are separated by dots. The word * matches one word, and # any number of them.
    TopicPattern(std::string_view pattern, bool ignore_case);

    bool matches(std::string_view routing_key) const;

private:
    struct Word {
        std::string text;
        TextMatcher matcher;
    };
    std::vector<Word> words_;
};

}  // namespace hot_backup
