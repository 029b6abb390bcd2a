#include "sidecar/transfer/messages/properties_json.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/transfer/messages/field_json.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <ranges>
#include <vector>

namespace hot_backup {
namespace {

// The properties in their order: the first one has the highest flag (amq0-9-1.xml, class basic).
enum class PropertyType { text, headers, octet, timestamp };
struct Property {
    const char* name;
    PropertyType type = PropertyType::text;
};
constexpr std::array<Property, 14> all_properties{{{"content_type"},
                                                   {"content_encoding"},
                                                   {"headers", PropertyType::headers},
                                                   {"delivery_mode", PropertyType::octet},
                                                   {"priority", PropertyType::octet},
                                                   {"correlation_id"},
                                                   {"reply_to"},
                                                   {"expiration"},
                                                   {"message_id"},
                                                   {"timestamp", PropertyType::timestamp},
                                                   {"type"},
                                                   {"user_id"},
                                                   {"app_id"},
                                                   {"cluster_id"}}};

constexpr unsigned flag_of(std::size_t place) {
    return 1U << (15U - place);
}

// RabbitMQ closes a channel that publishes an invalid expiration. Nothing validates it in a
// delivery that bypasses the channel.
std::string expiration_of(const OrderedJson& value) {
    constexpr std::uint64_t ten_years = 315'360'000'000;
    const auto text = value.is_number() ? to_line(value) : text_of(value, longest_short_string);
    try {
        whole_number_of(text, ten_years);
    } catch (const Error&) {
        throw_invalid_message("expected milliseconds, at most ten years, got " +
                              json_excerpt(value));
    }
    return text;
}

void check_routes(const OrderedJson& headers) {
    for (const char* name : {"CC", "BCC"}) {
        const auto found = headers.find(name);
        if (found != headers.end() && !found->is_array()) {
            throw_invalid_message(std::string("header ") + name +
                                  " must be an array of routing keys");
        }
    }
}

void append_property(const Property& property, const OrderedJson& value, std::string& out) {
    switch (property.type) {
        case PropertyType::text: {
            const auto text = property.name == std::string_view("expiration")
                                  ? expiration_of(value)
                                  : text_of(value, longest_short_string);
            append_big_endian(out, text.size(), 1);
            out += text;
            break;
        }
        case PropertyType::headers:
            append_long_string(out, table_bytes(value));
            check_routes(value);
            break;
        case PropertyType::octet: {
            const auto number = whole_number_of(value, 255);
            if (property.name == std::string_view("delivery_mode") && number != 1 && number != 2) {
                throw_invalid_message("expected 1 (transient) or 2 (persistent), got " +
                                      json_excerpt(value));
            }
            append_big_endian(out, number, 1);
            break;
        }
        case PropertyType::timestamp:
            append_big_endian(out,
                              whole_number_of(value, std::numeric_limits<std::uint64_t>::max()), 8);
            break;
    }
}

void check_property_name(const std::string& name) {
    if (!std::ranges::contains(all_properties, name, &Property::name)) {
        throw_invalid_message("unknown property " + json_excerpt(name) + "; expected one of " +
                              joined(basic_property_names(), ", "));
    }
}

}  // namespace

const std::vector<std::string>& basic_property_names() {
    static const auto names = [] {
        return all_properties | std::views::transform(&Property::name) |
               std::ranges::to<std::vector<std::string>>();
    }();
    return names;
}

OrderedJson properties_json(std::string_view properties) {
    auto json = OrderedJson::object();
    FieldReader reader(properties);
    const auto flags = reader.number(2);
    for (std::size_t place = 0; place < all_properties.size(); ++place) {
        const auto& [name, type] = all_properties[place];
        if ((flags & flag_of(place)) == 0) {
            continue;
        }
        switch (type) {
            case PropertyType::text:
                json[name] = text_json(reader.short_string());
                break;
            case PropertyType::headers:
                json[name] = table_json(reader.long_string());
                break;
            case PropertyType::octet:
                json[name] = reader.number(1);
                break;
            case PropertyType::timestamp:
                json[name] = whole_number_json(reader.number(8));
                break;
        }
    }
    if ((flags & 3U) != 0 || !reader.at_end()) {
        refuse_properties();
    }
    return json;
}

std::string properties_bytes(const OrderedJson& json) {
    if (!json.is_object()) {
        throw_invalid_message("\"properties\" must be an object, got " + json_excerpt(json));
    }
    for (const auto& [name, value] : json.items()) {
        check_property_name(name);
    }
    std::uint64_t flags = 0;
    std::string fields;
    for (std::size_t place = 0; place < all_properties.size(); ++place) {
        const auto& property = all_properties[place];
        const auto found = json.find(property.name);
        if (found != json.end() && !found->is_null()) {
            flags |= flag_of(place);
            in_field(property.name, [&] { append_property(property, *found, fields); });
        }
    }
    std::string properties;
    append_big_endian(properties, flags, 2);
    return properties + fields;
}

bool is_persistent(std::string_view properties) {
    FieldReader reader(properties);
    const auto flags = reader.number(2);
    std::size_t place = 0;
    for (; all_properties[place].name != std::string_view("delivery_mode"); ++place) {
        if ((flags & flag_of(place)) != 0) {
            reader.take(reader.number(all_properties[place].type == PropertyType::headers ? 4 : 1));
        }
    }
    return (flags & flag_of(place)) != 0 && reader.number(1) == 2;
}

}  // namespace hot_backup
