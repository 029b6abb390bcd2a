#include "sidecar/transfer/messages/message_choice.hpp"

#include "sidecar/transfer/messages/properties_json.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>

namespace hot_backup {
namespace {

constexpr std::uint64_t poll_each = 1000;

std::optional<std::uint64_t> parse_number(std::string_view text) {
    std::uint64_t number = 0;
    const auto* end = text.data() + text.size();
    const auto [rest, error] = std::from_chars(text.data(), end, number);
    return error == std::errc() && rest == end && number > 0 ? std::optional(number) : std::nullopt;
}

std::optional<NumberRange> parse_range(std::string_view text) {
    const auto dash = std::min(text.find('-'), text.size());
    const auto first = parse_number(text.substr(0, dash));
    const auto last = dash == text.size() ? first : parse_number(text.substr(dash + 1));
    return first && last && *first <= *last ? std::optional(NumberRange{*first, *last})
                                            : std::nullopt;
}

// In the texts of JSON, and in the names that somebody has given: those of the headers.
bool is_in(const OrderedJson& json, const std::string& text) {
    if (json.is_object()) {
        return std::ranges::any_of(json.items(), [&](const auto& item) {
            const bool is_type = item.key().starts_with('$');
            return (!is_type && item.key().find(text) != std::string::npos) ||
                   is_in(item.value(), text);
        });
    }
    if (json.is_array()) {
        return std::ranges::any_of(json, [&](const auto& item) { return is_in(item, text); });
    }
    return json.is_string() && json.get_ref<const std::string&>().find(text) != std::string::npos;
}

}  // namespace

std::string to_text(const MessageChoice& choice) {
    std::string text;
    for (const auto& [first, last] : choice.numbers) {
        text += (text.empty() ? "" : ",") + std::to_string(first) + "-" + std::to_string(last);
    }
    return choice.text.empty() ? text : text + " with " + choice.text;
}

std::optional<std::vector<NumberRange>> parse_numbers(const std::string& text) {
    std::vector<NumberRange> all;
    for (std::string_view rest = text;;) {
        const auto comma = std::min(rest.find(','), rest.size());
        const auto range = parse_range(rest.substr(0, comma));
        if (!range) {
            return std::nullopt;
        }
        all.push_back(*range);
        if (comma == rest.size()) {
            break;
        }
        rest.remove_prefix(comma + 1);
    }
    std::ranges::sort(all, {}, &NumberRange::first);
    std::vector<NumberRange> apart;
    for (const auto& range : all) {
        if (!apart.empty() && range.first <= apart.back().last) {
            apart.back().last = std::max(apart.back().last, range.last);
        } else {
            apart.push_back(range);
        }
    }
    return apart;
}

bool has_text(const Message& message, const std::string& text) {
    if (message.body.find(text) != std::string::npos) {
        return true;
    }
    // What is in no byte of the properties need not be looked for in their fields.
    return message.properties.find(text) != std::string::npos &&
           std::ranges::any_of(properties_json(message.properties),
                               [&](const auto& value) { return is_in(value, text); });
}

ChosenMessages::ChosenMessages(MessageSource& reader, const MessageChoice& choice,
                               std::function<void()> poll)
    : reader_(reader), choice_(choice), poll_(std::move(poll)) {}

std::optional<Message> ChosenMessages::next() {
    const auto& numbers = choice_.numbers;
    for (;;) {
        while (range_ < numbers.size() && numbers[range_].last <= number_) {
            ++range_;
        }
        if (!numbers.empty() && range_ == numbers.size()) {
            return std::nullopt;
        }
        if (!numbers.empty() && number_ + 1 < numbers[range_].first) {
            number_ += reader_.skip(numbers[range_].first - number_ - 1);
        }
        auto message = reader_.next();
        if (!message) {
            return std::nullopt;
        }
        ++number_;
        if ((numbers.empty() || numbers[range_].first <= number_) &&
            (choice_.text.empty() || has_text(*message, choice_.text))) {
            return message;
        }
        if (number_ % poll_each == 0) {
            poll_();
        }
    }
}

}  // namespace hot_backup
