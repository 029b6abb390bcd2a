#include "sidecar/transfer/messages/foreign_properties.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/field_json.hpp"

#include <cstdint>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {
namespace {

// Seconds since 1970 of a time as Go prints it: "2026-12-18 14:05:00 +0100 CET", or RFC 3339. AMQP
// timestamps have no fraction.
std::optional<std::int64_t> go_time_seconds(const OrderedJson& json) {
    const auto* text = json.get_ptr<const std::string*>();
    if (text == nullptr) {
        return std::nullopt;
    }
    for (const char* form : {"%Y-%m-%d %H:%M:%S %z", "%Y-%m-%dT%H:%M:%S%z"}) {
        std::tm time{};
        if (::strptime(text->c_str(), form, &time) != nullptr) {
            const auto offset = time.tm_gmtoff;
            return ::timegm(&time) - offset;
        }
    }
    return std::nullopt;
}

// Publishers often put milliseconds into the timestamp. Go prints those as a year of five digits,
// which strptime() does not read. The calendar repeats every 400 years.
std::optional<std::int64_t> go_timestamp(const OrderedJson& json) {
    constexpr std::int64_t cycle_seconds = std::int64_t{146'097} * 86'400;
    constexpr std::size_t most_year_digits = 11;
    const auto* text = json.get_ptr<const std::string*>();
    const auto digits = text == nullptr ? 0 : text->find_first_not_of("0123456789");
    if (digits < 4 || digits > most_year_digits) {
        return std::nullopt;
    }
    const std::int64_t year = std::stoll(text->substr(0, digits));
    const auto seconds = go_time_seconds(std::to_string(2000 + year % 400) + text->substr(digits));
    return seconds ? std::optional(*seconds + (year / 400 - 5) * cycle_seconds) : std::nullopt;
}

// The inverse of exported_argument().
OrderedJson restore_string(const std::string& text) {
    constexpr std::string_view prefix = "Not UTF-8, base64 is: ";
    if (text.starts_with(prefix)) {
        auto encoded = text.substr(prefix.size());
        std::erase(encoded, '\n');
        if (const auto bytes = from_base64(encoded); bytes && !is_utf8(*bytes)) {
            return text_json(*bytes);
        }
    }
    return text;
}

// Plain JSON in our notation, in which a single key that begins with "$" names a type.
OrderedJson from_plain_value(OrderedJson value) {
    if (value.is_string()) {
        return restore_string(value.get_ref<const std::string&>());
    }
    if (!value.is_structured()) {
        return value;
    }
    for (auto& element : value) {
        element = from_plain_value(std::move(element));
    }
    if (value.is_object() && value.size() == 1 && value.begin().key().starts_with('$')) {
        const auto row = OrderedJson::array({value.begin().key(), value.front()});
        return {{"$table", OrderedJson::array({row})}};
    }
    return value;
}

void restore_death_types(OrderedJson& deaths) {
    for (auto& death : deaths) {
        if (const auto count = death.find("count");
            count != death.end() && count->is_number_integer()) {
            *count = OrderedJson{{"$int64", *count}};
        }
        if (const auto time = death.find("time"); time != death.end()) {
            if (time->is_number_unsigned()) {
                *time = OrderedJson{{"$timestamp", *time}};
            } else if (const auto seconds = go_timestamp(*time)) {
                *time = OrderedJson{{"$timestamp", *seconds}};
            }
        }
    }
}

// Erlang's empty list is also its empty table.
void empty_array_to_object(OrderedJson& json) {
    if (json.is_array() && json.empty()) {
        json = OrderedJson::object();
    }
}

void erase_if_zero(OrderedJson& properties, const char* name) {
    if (const auto found = properties.find(name); found != properties.end() && *found == 0) {
        properties.erase(found);
    }
}

[[noreturn]] void throw_invalid_metadata(const std::string& what) {
    throw Error(ErrorCode::failed, what,
                "Expected the \"headers\" and \"properties\" that `rabbitmq-dump-queue -full` "
                "writes.");
}

}  // namespace

OrderedJson from_management_properties(OrderedJson properties) {
    empty_array_to_object(properties);
    if (!properties.is_object()) {
        return properties;
    }
    erase_if_zero(properties, "delivery_mode");
    if (const auto headers = properties.find("headers"); headers != properties.end()) {
        empty_array_to_object(*headers);
        *headers = from_plain_value(std::move(*headers));
        if (const auto deaths = headers->find("x-death");
            deaths != headers->end() && deaths->is_array()) {
            restore_death_types(*deaths);
        }
    }
    return properties;
}

OrderedJson from_dump_metadata(const OrderedJson& metadata) {
    const auto found = metadata.find("properties");
    if (found == metadata.end() || !found->is_object()) {
        throw_invalid_metadata("missing object \"properties\"");
    }
    auto properties = *found;
    for (const auto& [key, value] : metadata.items()) {
        if (key == "headers") {
            properties["headers"] = value;
        } else if (key != "properties") {
            throw_invalid_metadata("unknown field " + to_line(OrderedJson(key)));
        }
    }
    // The tool omits empty strings, and writes 0 for a number that is not set.
    auto message = OrderedJson::object();
    if (properties.contains("exchange")) {
        message["routing_key"] = "";
    }
    for (const char* name : {"exchange", "routing_key"}) {
        if (const auto route = properties.find(name); route != properties.end()) {
            message[name] = *route;
            properties.erase(route);
        }
    }
    erase_if_zero(properties, "priority");
    if (const auto time = properties.find("timestamp"); time != properties.end()) {
        if (const auto seconds = go_timestamp(*time)) {
            *time = *seconds;
        }
    }
    message["properties"] = from_management_properties(std::move(properties));
    return message;
}

std::uint64_t restore_nulls(OrderedJson& headers) {
    if (headers == "undefined") {
        headers = nullptr;
        return 1;
    }
    std::uint64_t count = 0;
    if (headers.is_structured()) {
        for (auto& element : headers) {
            count += restore_nulls(element);
        }
    }
    return count;
}

// A property that is not set has Go's zero value. So has the delivery mode, which rabtap does not
// record.
OrderedJson from_rabtap_message(const OrderedJson& saved) {
    static const std::map<std::string, std::string> names{{"Headers", "headers"},
                                                          {"ContentType", "content_type"},
                                                          {"ContentEncoding", "content_encoding"},
                                                          {"DeliveryMode", "delivery_mode"},
                                                          {"Priority", "priority"},
                                                          {"CorrelationID", "correlation_id"},
                                                          {"ReplyTo", "reply_to"},
                                                          {"Expiration", "expiration"},
                                                          {"MessageID", "message_id"},
                                                          {"Timestamp", "timestamp"},
                                                          {"Type", "type"},
                                                          {"UserID", "user_id"},
                                                          {"AppID", "app_id"}};
    OrderedJson message = OrderedJson::object();
    OrderedJson properties{{"delivery_mode", 2}};
    for (const auto& [key, value] : saved.items()) {
        const auto seconds = key == "Timestamp" ? go_timestamp(value) : std::nullopt;
        if (key == "Exchange" || key == "RoutingKey") {
            message[key == "Exchange" ? "exchange" : "routing_key"] = value;
        } else if (names.contains(key)) {
            if (value != "" && value != 0 && seconds.value_or(0) >= 0) {
                properties[names.at(key)] = seconds ? OrderedJson(*seconds) : value;
            }
        } else if (key != "Body" && key != "DeliveryTag" && key != "Redelivered" &&
                   key != "XRabtapReceivedTimestamp") {
            throw Error(ErrorCode::failed, "unknown field " + to_line(OrderedJson(key)),
                        "With \"Body\", the message must have only the fields that rabtap writes.");
        }
    }
    message["properties"] = from_management_properties(std::move(properties));
    return message;
}

}  // namespace hot_backup
