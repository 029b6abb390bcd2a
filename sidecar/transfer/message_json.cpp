#include "sidecar/transfer/message_json.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/transfer/field_json.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <string_view>

namespace hot_backup {
namespace {

constexpr std::size_t longest_body = std::size_t{512}
                                     << 20U;  // docs/internals/protocol.md, "Delivering"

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

[[noreturn]] void refuse_message(const std::string& what) {
    throw Error(ErrorCode::failed, what, "How a message is written: docs/messages.md.");
}

// RabbitMQ closes the channel of whoever publishes such a message. Past the channel, nobody would
// look.
void check_expiration(const std::string& text) {
    constexpr std::uint64_t ten_years = 315'360'000'000;
    try {
        whole_number_of(text, ten_years);
    } catch (const Error&) {
        refuse_message("expiration is to be a text with the milliseconds, ten years at the most");
    }
}

void check_routes(const OrderedJson& headers) {
    for (const char* name : {"CC", "BCC"}) {
        const auto found = headers.find(name);
        if (found != headers.end() && !found->is_array()) {
            refuse_message(std::string("header ") + name + " is to be an array of routing keys");
        }
    }
}

void append_property(const Property& property, const OrderedJson& value, std::string& out) {
    switch (property.type) {
        case PropertyType::text: {
            const auto text = text_of(value, longest_short_string);
            if (property.name == std::string_view("expiration")) {
                check_expiration(text);
            }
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
                refuse_message("delivery_mode is to be 2 (outlives a restart) or 1");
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

std::string properties_of(const OrderedJson& json) {
    if (!json.is_object()) {
        refuse_message("properties are to be an object");
    }
    for (const auto& [name, value] : json.items()) {
        if (std::ranges::find(all_properties, name, &Property::name) == all_properties.end()) {
            refuse_message("there is no property " + name);
        }
    }
    std::uint64_t flags = 0;
    std::string fields;
    for (std::size_t place = 0; place < all_properties.size(); ++place) {
        const auto found = json.find(all_properties[place].name);
        if (found != json.end()) {
            flags |= flag_of(place);
            append_property(all_properties[place], *found, fields);
        }
    }
    std::string properties;
    append_big_endian(properties, flags, 2);
    return properties + fields;
}

// Whoever reads or prints what is nested without end could run out of stack.
OrderedJson parse_line(const std::string& line) {
    constexpr int deepest_line = 250;
    const auto check = [](int depth, OrderedJson::parse_event_t, const OrderedJson&) {
        if (depth > deepest_line) {
            refuse_message("the message is nested too deep");
        }
        return true;
    };
    return OrderedJson::parse(line, check, false);
}

// Whether it is a line of another type than messages have.
bool is_other(const OrderedJson& json) {
    const auto type = json.find("message_type");
    if (type != json.end() && *type == "error") {
        const auto reason = json.find("message");
        throw Error(ErrorCode::failed,
                    "whoever printed the messages has failed: " +
                        (reason == json.end() ? std::string() : text_of(*reason, longest_body)),
                    "See to that first.");
    }
    return type != json.end() && *type != "message";
}

std::string body_of(const OrderedJson& json, const BodyDirectory* bodies) {
    if (!json.is_object() || json.size() != 1 || !json.contains("$file")) {
        return text_of(json, longest_body);
    }
    const auto& name = json["$file"];
    if (bodies == nullptr || !name.is_string()) {
        refuse_message("the body is in a file: name its directory with --body-dir");
    }
    return bodies->read(name.get<std::string>());
}

const char* message_state_name(MessageState state) {
    constexpr std::array names{"ready", "unacknowledged", "dead_letter", "delayed"};
    return names.at(static_cast<std::size_t>(state));
}

// Covers what a user can edit. The unordered JSON type sorts the keys at every level.
std::string view_checksum(const Message& message) {
    std::string fields;
    append_long_string(fields, message.exchange);
    append_long_string(fields, message.routing_key);
    append_long_string(fields, nlohmann::json(properties_json(message.properties)).dump());
    Checksum sum;
    sum.update(fields);
    sum.update(message.body);
    return sum.digest().hex();
}

OrderedJson stored_form_json(const Message& message) {
    const auto& [encoding, bytes] = *message.stored;
    OrderedJson json{{"encoding", encoding == StoredForm::Encoding::term ? "term" : "record"}};
    const auto at = message.body.empty() ? std::nullopt : find_body(*message.stored, message.body);
    if (at) {
        json["data"] = to_base64(bytes.substr(0, *at) + bytes.substr(*at + message.body.size()));
        json["body_at"] = *at;
    } else {
        json["data"] = to_base64(bytes);
    }
    json["checksum"] = view_checksum(message);
    return json;
}

// Nothing if `message` is no longer what the stored form was printed with.
std::optional<StoredForm> stored_form_of(const OrderedJson& json, const Message& message) {
    const auto text = [&](const char* key) -> const std::string& {
        const auto found = json.find(key);
        if (found == json.end() || !found->is_string()) {
            refuse_message(std::string("\"stored\" has no string \"") + key + '"');
        }
        return found->get_ref<const std::string&>();
    };
    if (text("checksum") != view_checksum(message)) {
        return std::nullopt;
    }
    const auto& encoding = text("encoding");
    if (encoding != "term" && encoding != "record") {
        refuse_message(R"(the encoding of "stored" must be "term" or "record")");
    }
    auto bytes = from_base64(text("data"));
    if (!bytes) {
        refuse_message(R"(the data of "stored" is not base64)");
    }
    if (const auto at = json.find("body_at"); at != json.end()) {
        bytes->insert(whole_number_of(*at, bytes->size()), message.body);
    }
    return StoredForm{
        encoding == "term" ? StoredForm::Encoding::term : StoredForm::Encoding::record,
        std::move(*bytes)};
}

}  // namespace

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

OrderedJson message_json(std::uint64_t number, const Message& message,
                         const BodyDirectory* bodies) {
    OrderedJson json{{"number", number},
                     {"exchange", text_json(message.exchange)},
                     {"routing_key", text_json(message.routing_key)},
                     {"properties", properties_json(message.properties)}};
    if (bodies == nullptr) {
        json["body"] = text_json(message.body);
    } else {
        const auto name = std::to_string(number);
        bodies->write(name, message.body);
        json["body"]["$file"] = name;
    }
    if (message.state != MessageState::ready) {
        json["state"] = message_state_name(message.state);
    }
    if (message.received) {
        json["received"] = *message.received;
    }
    if (message.stored) {
        json["stored"] = stored_form_json(message);
    }
    return json;
}

std::optional<Message> read_message(const std::string& line, const std::string& queue,
                                    const BodyDirectory* bodies, std::uint64_t* edited) {
    if (line.find_first_not_of(" \t\r") == std::string::npos) {
        return std::nullopt;
    }
    const auto json = parse_line(line);
    if (!json.is_object()) {
        refuse_message("that is no JSON object");
    }
    if (is_other(json)) {
        return std::nullopt;
    }
    Message message;
    message.routing_key = queue;
    message.properties = std::string("\x10\0\2", 3);  // delivery mode 2
    for (const auto& [key, value] : json.items()) {
        if (key == "exchange") {
            message.exchange = text_of(value, longest_short_string);
        } else if (key == "routing_key") {
            message.routing_key = text_of(value, longest_short_string);
        } else if (key == "properties") {
            message.properties = properties_of(value);
        } else if (key == "body") {
            message.body = body_of(value, bodies);
        } else if (key == "received") {
            message.received = whole_number_of(value, std::uint64_t{1} << 53U);
        } else if (key != "number" && key != "message_type" && key != "state" && key != "stored") {
            refuse_message("a message has no " + key);
        }
    }
    if (!json.contains("body")) {
        refuse_message("the message has no body");
    }
    if (const auto stored = json.find("stored"); stored != json.end()) {
        message.stored = stored_form_of(*stored, message);
        if (!message.stored && edited != nullptr) {
            ++*edited;
        }
    }
    return message;
}

}  // namespace hot_backup
