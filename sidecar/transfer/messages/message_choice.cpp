#include "sidecar/transfer/messages/message_choice.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>

namespace hot_backup {
namespace {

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

// Empty if no option is set. Journals store a digest of this, so the encoding must not change.
std::string encode_filter_options(const MessageChoice& choice) {
    std::string bytes;
    const auto add = [&](char tag, const std::vector<std::string>& values) {
        for (const auto& value : values) {
            bytes += sized_field(tag, value);
        }
    };
    bytes += choice.regex ? "r" : "";
    bytes += choice.ignore_case ? "i" : "";
    bytes += choice.routing_key ? sized_field('k', *choice.routing_key) : "";
    bytes += choice.match_by ? sized_field('m', choice.match_by->text()) : "";
    for (auto [tag, conditions] :
         {std::pair('h', choice.headers), {'p', choice.properties}, {'d', choice.only_digests}}) {
        std::ranges::sort(conditions);
        add(tag, conditions);
    }
    for (const auto& [tag, ids] : {std::pair('o', choice.only_ids), {'s', choice.skip_ids}}) {
        if (ids) {
            bytes += tag;
            add('=', ids->sorted());
        }
    }
    return bytes;
}

}  // namespace

std::string to_text(const MessageChoice& choice) {
    std::string text;
    for (const auto& [first, last] : choice.numbers) {
        text += (text.empty() ? "" : ",") + std::to_string(first) + "-" + std::to_string(last);
    }
    if (const auto options = encode_filter_options(choice); !options.empty()) {
        text += " filter " + checksum(options).hex();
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

void require_numbers(const MessageChoice& choice, const QueueName& queue, std::uint64_t count) {
    if (choice.numbers.empty() || choice.numbers.back().first <= count) {
        return;
    }
    throw Error(ErrorCode::failed,
                describe(queue) + " of the backup has " + std::to_string(count) +
                    " messages, and no message " + std::to_string(choice.numbers.back().first),
                "`rabbitmq-hot-backup messages` shows them with their numbers.");
}

}  // namespace hot_backup
