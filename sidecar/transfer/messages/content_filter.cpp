#include "sidecar/transfer/messages/content_filter.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/contents/replay/classic_replay.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/transfer/messages/decoded_body.hpp"
#include "sidecar/transfer/messages/field_json.hpp"
#include "sidecar/transfer/messages/json_escapes.hpp"
#include "sidecar/transfer/messages/properties_json.hpp"

#include <algorithm>
#include <functional>
#include <type_traits>

namespace hot_backup {
namespace {

std::pair<std::string, std::string> split_condition(const std::string& text, const char* kind) {
    const auto at = text.find('=');
    if (at == 0 || at == std::string::npos) {
        throw Error(
            ErrorCode::usage,
            std::string("invalid ") + kind + " filter \"" + replace_invalid_utf8(text) + "\"",
            "Write it as NAME=VALUE.");
    }
    return {text.substr(0, at), text.substr(at + 1)};
}

// Also accepts the spelling of the AMQP specification, such as message-id.
std::string filterable_property(const std::string& typed_name) {
    auto name = to_ascii_lower(typed_name);
    std::ranges::replace(name, '-', '_');
    auto names = basic_property_names();
    std::erase(names, "headers");
    if (!std::ranges::contains(names, name)) {
        throw Error(ErrorCode::usage,
                    "cannot filter by the property \"" + replace_invalid_utf8(typed_name) + "\"",
                    "Use a header filter, or one of " + joined(names, ", ") + ".");
    }
    return name;
}

struct PropertyText {
    std::string_view name;
    std::string value;
    bool is_number;
};

// The properties that are set, except the headers.
std::vector<PropertyText> list_property_texts(const BasicProperties& basic) {
    std::vector<PropertyText> texts;
    auto name = basic_property_names().begin();
    for_each_property(basic, [&]<class Value>(const std::optional<Value>& property) {
        if (property) {
            if constexpr (std::is_integral_v<Value>) {
                texts.push_back({*name, std::to_string(*property), true});
            } else if constexpr (std::is_same_v<Value, std::string>) {
                texts.push_back({*name, *property, false});
            }
        }
        ++name;
    });
    return texts;
}

enum class NestedNames { included, excluded };

// Tests each value in an encoded header as text. It does not recurse: nesting has no limit.
bool any_text_in_field(std::string_view field, NestedNames names,
                       const std::function<bool(std::string_view)>& accepts) {
    for (std::vector<std::string_view> pending{field}; !pending.empty();) {
        const auto value = pending.back();
        pending.pop_back();
        const bool is_table = value.starts_with('F');
        if (!is_table && !value.starts_with('A')) {
            if (accepts(scalar_field_text(value))) {
                return true;
            }
            continue;
        }
        for (FieldReader items(FieldReader(value.substr(1)).long_string()); !items.at_end();) {
            if (is_table && accepts(items.short_string()) && names == NestedNames::included) {
                return true;
            }
            pending.push_back(items.field_value());
        }
    }
    return false;
}

bool may_be_in_binary_scalar(const std::string& text) {
    return text.find_first_not_of("0123456789+-.e") == std::string::npos ||
           std::string_view("true false null").contains(text);
}

// An envelope often carries JSON in a string, which adds a level of escapes.
std::optional<MatchExcerpt> find_through_escapes(const TextMatcher& matcher, std::string_view text,
                                                 int levels = 3) {
    if (auto found = matcher.find(text)) {
        return MatchExcerpt{std::move(*found), text.size()};
    }
    const auto resolved = levels > 0 ? resolve_json_escapes(text) : std::nullopt;
    return resolved ? find_through_escapes(matcher, *resolved, levels - 1) : std::nullopt;
}

// The character set may be a wrong guess, so the unconverted bytes are searched too.
std::optional<MatchExcerpt> find_in_decoded_body(const TextMatcher& matcher,
                                                 const DecodedBody& body) {
    if (const auto& text = body.converted()) {
        if (auto found = find_through_escapes(matcher, *text)) {
            return found;
        }
    }
    return find_through_escapes(matcher, body.bytes());
}

// Such conditions are valid, because a header may have any name: `a = b`, `a!=b` and `a=True`.
FilterVerdict header_miss(const std::vector<std::string>& conditions, const Message& message) {
    for (const auto& condition : conditions) {
        const auto typed = split_condition(condition, "header");
        const auto name = trimmed(typed.first, " !<>");
        const auto value = typed.second == "True" || typed.second == "False"
                               ? to_ascii_lower(typed.second)
                               : std::string(trimmed(typed.second, " ="));
        if (name == typed.first && value == typed.second) {
            continue;
        }
        const auto is_meant = [&](const MessageHeader& header) {
            return header.name == name &&
                   (name != typed.first ||
                    any_text_in_field(header.value, NestedNames::excluded,
                                      [&](auto text) { return text == value; }));
        };
        if (const auto basic = BasicProperties::decode(message.properties);
            basic.headers && std::ranges::any_of(*basic.headers, is_meant)) {
            return {false, "did not match \"" + replace_invalid_utf8(condition) +
                               "\": a header filter tests only for exact equality, as in " +
                               replace_invalid_utf8(std::string(name) + '=' + value)};
        }
    }
    return {};
}

FilterVerdict undecodable_verdict(const std::string& problem) {
    return {false, "did not match, but could not be decoded: " + problem};
}

}  // namespace

ContentFilter::ContentFilter(MessageChoice choice) : choice_(std::move(choice)) {
    const bool any_case = choice_.ignore_case;
    if (!choice_.text.empty()) {
        text_.emplace(choice_.text, any_case, choice_.regex);
        text_is_verbatim_ = !any_case && !choice_.regex && !may_be_in_binary_scalar(choice_.text);
    }
    for (const auto& condition : choice_.headers) {
        const auto [name, value] = split_condition(condition, "header");
        headers_.push_back({{name, any_case}, {value, any_case}});
    }
    for (const auto& condition : choice_.properties) {
        const auto [name, value] = split_condition(condition, "property");
        properties_.push_back({filterable_property(name), {value, any_case}});
    }
    if (choice_.routing_key) {
        routing_key_.emplace(*choice_.routing_key, any_case);
    }
}

FilterVerdict ContentFilter::test(const Message& message) const try {
    if (routing_key_ && !routing_key_->matches(message.routing_key)) {
        return {};
    }
    if (!has_fields(message)) {
        return header_miss(choice_.headers, message);
    }
    if (const auto& digests = choice_.only_digests;
        !digests.empty() && !std::ranges::contains(digests, selection_digest(message))) {
        return {};
    }
    auto by_id = test_id(message);
    if (text_ && !by_id.is_clear_miss()) {
        if (auto by_text = test_text(message); !by_text.matches) {
            return by_text;
        }
    }
    return by_id;
} catch (const Error& error) {
    if (error.code() != ErrorCode::failed) {
        throw;
    }
    return undecodable_verdict("the properties are malformed");
}

MatchExcerpt ContentFilter::excerpt(const Message& message) const {
    const DecodedBody body(message);
    if (auto found = text_ ? find_in_decoded_body(*text_, body) : std::nullopt) {
        return std::move(*found);
    }
    const auto text = body.converted() ? std::string_view(*body.converted()) : body.bytes();
    return {excerpt_around(text, text.substr(0, 0)), text.size(),
            text_ ? find_in_fields(message).value_or("") : ""};
}

bool ContentFilter::has_fields(const Message& message) const {
    if (headers_.empty() && properties_.empty()) {
        return true;
    }
    const auto basic = BasicProperties::decode(message.properties);
    const auto has_header = [&](const HeaderCondition& wanted) {
        const auto is_wanted = [&](const MessageHeader& header) {
            return wanted.name.equals(header.name) &&
                   any_text_in_field(header.value, NestedNames::excluded,
                                     [&](auto text) { return wanted.value.equals(text); });
        };
        return basic.headers && std::ranges::any_of(*basic.headers, is_wanted);
    };
    const auto has_property = [&](const PropertyCondition& wanted) {
        return std::ranges::any_of(list_property_texts(basic), [&](const PropertyText& property) {
            return property.name == wanted.name && wanted.value.equals(property.value);
        });
    };
    return std::ranges::all_of(headers_, has_header) &&
           std::ranges::all_of(properties_, has_property);
}

FilterVerdict ContentFilter::test_id(const Message& message) const {
    const auto& only = choice_.only_ids;
    const auto& skip = choice_.skip_ids;
    if (!only && !skip) {
        return {true};
    }
    const auto key = choice_.match_by.value_or(MessageKey());
    if (const auto id = key.of(message)) {
        return {(!only || only->contains(*id)) && !(skip && skip->contains(*id))};
    }
    return {!only, "had no ID in " + replace_invalid_utf8(key.text()) + ", and could not be " +
                       (only ? "selected" : "skipped") + " by ID"};
}

FilterVerdict ContentFilter::test_text(const Message& message) const {
    const DecodedBody body(message);
    if (find_in_decoded_body(*text_, body) || find_in_fields(message)) {
        return {true};
    }
    return body.problem().empty() ? FilterVerdict() : undecodable_verdict(body.problem());
}

std::optional<std::string> ContentFilter::find_in_fields(const Message& message) const {
    std::optional<MatchExcerpt> found;
    const auto contains_text = [&](std::string_view text) {
        found = find_through_escapes(*text_, text);
        return found.has_value();
    };
    // In the default exchange the key is the queue's name, which would select every message.
    if (!message.exchange.empty() && contains_text(message.routing_key)) {
        return "routing key: " + found->body;
    }
    if (text_is_verbatim_ && !message.properties.contains('\\') &&
        !text_->find(message.properties)) {
        return std::nullopt;
    }
    auto basic = BasicProperties::decode(message.properties);
    for (const auto& [name, value, is_number] : list_property_texts(basic)) {
        // Otherwise "2" would match every persistent message.
        if (!is_number && contains_text(value)) {
            return std::string(name) + ": " + found->body;
        }
    }
    for (const auto& [name, value] : std::move(basic.headers).value_or(MessageHeaders())) {
        if (any_text_in_field(value, NestedNames::included, contains_text)) {
            return "header " + name + ": " + found->body;
        }
        if (contains_text(name)) {
            return "header " + name;
        }
    }
    return std::nullopt;
}

std::string selection_digest(const Message& message) {
    return std::to_string(replay_identity(message));
}

MakeMessageTest message_tests(const MessageChoice& choice) {
    if (!choice.filters_content()) {
        return {};
    }
    return [choice] {
        return [filter = std::make_shared<ContentFilter>(choice)](const Message& message) {
            return !filter->test(message).is_clear_miss();
        };
    };
}

void validate_filter(const MessageChoice& choice) {
    const ContentFilter compiled(choice);
}

}  // namespace hot_backup
