#include "sidecar/transfer/messages/topic_pattern.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// An empty key has no words, but "." has two.
std::vector<std::string_view> split_topic(std::string_view key) {
    std::vector<std::string_view> words;
    for (std::size_t begin = 0; !key.empty() && begin <= key.size();) {
        const auto end = std::min(key.find('.', begin), key.size());
        words.push_back(key.substr(begin, end - begin));
        begin = end + 1;
    }
    return words;
}

}  // namespace

TopicPattern::TopicPattern(std::string_view pattern, bool ignore_case) {
    for (const auto word : split_topic(pattern)) {
        words_.push_back({std::string(word), TextMatcher(std::string(word), ignore_case)});
    }
}

bool TopicPattern::matches(std::string_view routing_key) const {
    const auto key = split_topic(routing_key);
    // Element n: whether the pattern so far matches the first n words of the key.
    std::vector<bool> matched(key.size() + 1);
    matched.front() = true;
    for (const auto& [text, matcher] : words_) {
        if (text == "#") {
            std::fill(std::find(matched.begin(), matched.end(), true), matched.end(), true);
            continue;
        }
        for (auto n = key.size(); n > 0; --n) {
            matched[n] = matched[n - 1] && (text == "*" || matcher.equals(key[n - 1]));
        }
        matched.front() = false;
    }
    return matched.back();
}

}  // namespace hot_backup
