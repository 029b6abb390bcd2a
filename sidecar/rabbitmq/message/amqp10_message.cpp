#include "sidecar/rabbitmq/message/amqp10_message.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/term_fields.hpp"

#include <array>
#include <charconv>
#include <utility>

namespace hot_backup {
namespace {

using ValueType = Amqp10Value::Type;

// AMQP 1.0, part 3, section 3.2: in the order of their descriptors.
enum class Section {
    header,
    delivery_annotations,
    annotations,
    properties,
    application_properties,
    data,
    sequence,
    value,
    footer
};
constexpr std::uint64_t first_section_code = 0x70;
constexpr std::array<std::string_view, 9> section_names{"amqp:header:list",
                                                        "amqp:delivery-annotations:map",
                                                        "amqp:message-annotations:map",
                                                        "amqp:properties:list",
                                                        "amqp:application-properties:map",
                                                        "amqp:data:binary",
                                                        "amqp:amqp-sequence:list",
                                                        "amqp:amqp-value:*",
                                                        "amqp:footer:map"};

enum HeaderField : std::size_t { durable_at, priority_at, ttl_at };
enum PropertyField : std::size_t {
    message_id_at,
    user_id_at,
    to_at,
    subject_at,
    reply_to_at,
    correlation_id_at,
    content_type_at,
    content_encoding_at,
    expiry_time_at,
    creation_time_at,
    group_id_at,
    group_sequence_at,
    reply_to_group_id_at
};

Section read_descriptor(FieldReader& reader) {
    if (reader.number(1) == 0) {
        const auto descriptor = Amqp10Value::read(reader);
        for (std::size_t index = 0; index < section_names.size(); ++index) {
            if (descriptor.type == ValueType::ulong ? descriptor.bits == first_section_code + index
                                                    : descriptor.bytes == section_names[index]) {
                return static_cast<Section>(index);
            }
        }
    }
    refuse_stored_form("it has an unknown AMQP 1.0 section");
}

Amqp10Value read_section(FieldReader& reader, ValueType type) {
    auto value = Amqp10Value::read(reader);
    if (value.type != type && value.type != ValueType::null) {
        refuse_stored_form("an AMQP 1.0 section has the wrong type");
    }
    return value;
}

// Whether a consumer gets the body sections encoded, and the type "amqp-1.0".
bool has_encoded_body(const Amqp10Message& message, RabbitmqVersion version) {
    return message.data.empty() || (message.data.size() > 1 && version.major < 4);
}

std::optional<std::uint8_t> octet_of(const Amqp10Value& value) {
    return value.number() ? std::optional(static_cast<std::uint8_t>(value.bits)) : std::nullopt;
}

template <typename Visit>
void for_each_entry(const Amqp10Value& map, Visit visit) {
    for (std::size_t at = 0; at + 1 < map.items.size(); at += 2) {
        if (map.items[at].is_string() && map.items[at].bytes.size() <= longest_short_string) {
            visit(map.items[at].bytes, map.items[at + 1]);
        }
    }
}

void append_header(BasicProperties& basic, std::string_view name,
                   std::optional<std::string> field) {
    if (field) {
        (basic.headers ? *basic.headers : basic.headers.emplace())
            .push_back({std::string(name), std::move(*field)});
    }
}

std::string deaths_of_annotation(const Amqp10Value& array) {
    std::vector<MessageDeath> deaths;
    for (const auto& map : array.items) {
        auto& death = deaths.emplace_back();
        death.queue = map.find("queue").bytes;
        death.reason = map.find("reason").bytes;
        death.exchange = map.find("exchange").bytes;
        for (const auto& key : map.find("routing-keys").items) {
            death.routing_keys.push_back(key.bytes);
        }
        death.count = map.find("count").bits;
        death.first_time = map.find("first-time").bits;
        death.ttl = map.find("ttl").number();
    }
    return deaths_field(deaths);
}

void append_annotation(BasicProperties& basic, std::string_view name, const Amqp10Value& value) {
    if (name == "x-cc") {
        append_header(basic, "CC", value.field('S'));
    } else if (name == "x-opt-rabbitmq-received-time" && value.type == ValueType::timestamp) {
        append_header(basic, "timestamp_in_ms", number_field('l', value.bits, 8));
    } else if (name == "x-opt-deaths") {
        if (value.at(0).type == ValueType::map) {
            append_header(basic, "x-death", deaths_of_annotation(value));
        }
    } else if (name.starts_with("x-") && !name.starts_with("x-basic-") && name != "x-exchange" &&
               name != "x-routing-key" && name != "x-death") {
        append_header(basic, name, value.field('S'));
    }
}

// An identifier that is not a short string becomes the header `name`.
BasicProperties::Text convert_id(const Amqp10Value& id, std::string_view name,
                                 BasicProperties& basic) {
    if (id.type == ValueType::uuid) {
        return "urn:uuid:" + id.uuid_text();
    }
    if (id.type == ValueType::ulong) {
        return std::to_string(id.bits);
    }
    if (id.type == ValueType::binary ||
        (id.is_string() && id.bytes.size() > longest_short_string)) {
        append_header(basic, name, id.field('x'));
        return std::nullopt;
    }
    return id.string();
}

// Before 3.13 a second header names the type.
BasicProperties::Text convert_legacy_id(const Amqp10Value& id, const std::string& name,
                                        BasicProperties& basic) {
    const auto typed = [&](std::string_view type, std::string text) {
        append_header(basic, name + "-type", sized_field('S', type));
        return text;
    };
    if (id.type == ValueType::uuid) {
        return typed("uuid", id.uuid_text());
    }
    if (id.type == ValueType::ulong) {
        return typed("ulong", std::to_string(id.bits));
    }
    auto text = id.type == ValueType::binary ? to_base64(id.bytes) : id.string();
    if (text && text->size() > longest_short_string) {
        append_header(basic, name, id.field('S'));
        return std::nullopt;
    }
    return id.type == ValueType::binary ? typed("binary", *text) : text;
}

BasicProperties::Text percent_decoded(std::string_view text) {
    std::string decoded;
    for (std::size_t at = 0; at < text.size(); ++at) {
        auto byte = static_cast<unsigned char>(text[at]);
        if (byte == '%') {
            const auto* digits = text.data() + at + 1;
            if (text.size() - at < 3 ||
                std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) {
                return std::nullopt;
            }
            at += 2;
        }
        decoded += static_cast<char>(byte);
    }
    return decoded;
}

void convert_legacy(const Amqp10Message& message, BasicProperties& basic) {
    basic.message_id =
        convert_legacy_id(message.properties.at(message_id_at), "x-message-id", basic);
    basic.correlation_id =
        convert_legacy_id(message.properties.at(correlation_id_at), "x-correlation-id", basic);
    for_each_entry(message.application_properties,
                   [&](std::string_view name, const Amqp10Value& value) {
                       if (name == "x-basic-type") {
                           basic.type = value.string();
                       } else if (name == "x-basic-app-id") {
                           basic.app_id = value.string();
                       } else {
                           append_header(basic, name, value.field('x'));
                       }
                   });
}

void convert_header(const Amqp10Value& header, BasicProperties& basic) {
    if (const auto durable = header.at(durable_at).number()) {
        basic.delivery_mode = static_cast<std::uint8_t>(*durable == 0 ? 1 : 2);
    }
    if (const auto priority = octet_of(header.at(priority_at))) {
        basic.priority = priority;
    }
    if (const auto ttl = header.at(ttl_at).number()) {
        basic.expiration = std::to_string(*ttl);
    }
}

void convert_current(const Amqp10Message& message, RabbitmqVersion version,
                     BasicProperties& basic) {
    convert_header(message.header, basic);
    // Of two headers with one name the first is kept.
    for_each_entry(message.annotations, [&](std::string_view name, const Amqp10Value& value) {
        append_annotation(basic, name, value);
    });
    basic.correlation_id =
        convert_id(message.properties.at(correlation_id_at), "x-correlation-id", basic);
    basic.message_id = convert_id(message.properties.at(message_id_at), "x-message-id", basic);
    for_each_entry(message.application_properties,
                   [&](std::string_view name, const Amqp10Value& value) {
                       append_header(basic, name, value.field('S'));
                   });
    basic.type = message.annotations.find("x-basic-type").string();
    basic.app_id = message.properties.at(group_id_at).string();
    if (basic.user_id && (!is_utf8(*basic.user_id) || basic.user_id->contains('\0'))) {
        basic.user_id.reset();
    }
    constexpr std::string_view queue_address = "/queues/";
    if (version >= RabbitmqVersion{4, 2, 0} && basic.reply_to &&
        basic.reply_to->size() <= longest_short_string &&
        basic.reply_to->starts_with(queue_address)) {
        basic.reply_to = percent_decoded(basic.reply_to->substr(queue_address.size()));
    }
}

}  // namespace

Amqp10Message Amqp10Message::read(std::string_view bytes) {
    Amqp10Message message;
    for (FieldReader reader(bytes); !reader.at_end();) {
        const auto before = reader.rest();
        const auto section = read_descriptor(reader);
        if (section == Section::header) {
            message.header = read_section(reader, ValueType::list);
        } else if (section == Section::annotations) {
            message.annotations = read_section(reader, ValueType::map);
        } else if (section == Section::properties) {
            message.properties = read_section(reader, ValueType::list);
        } else if (section == Section::application_properties) {
            message.application_properties = read_section(reader, ValueType::map);
        } else if (section == Section::data) {
            message.data.push_back(read_section(reader, ValueType::binary).bytes);
        } else {
            message.has_delivery_annotations |= section == Section::delivery_annotations;
            Amqp10Value::skip(reader);
        }
        if (section >= Section::properties && message.bare.empty()) {
            message.bare = before;
        }
        if (section >= Section::data && section != Section::footer) {
            auto& tail = message.body_and_footer;
            tail = tail.empty() ? before : tail;
            message.encoded_body = tail.substr(0, tail.size() - reader.rest().size());
        }
    }
    return message;
}

std::string Amqp10Message::body(RabbitmqVersion version) const {
    if (has_encoded_body(*this, version)) {
        return std::string(version.major < 4 ? encoded_body : body_and_footer);
    }
    std::string bytes;
    for (const auto part : data) {
        bytes += part;
    }
    return bytes;
}

BasicProperties Amqp10Message::basic_properties(RabbitmqVersion version) const {
    BasicProperties basic;
    basic.content_type = properties.at(content_type_at).string();
    basic.content_encoding = properties.at(content_encoding_at).string();
    basic.reply_to = properties.at(reply_to_at).string();
    basic.user_id = properties.at(user_id_at).string();
    if (const auto& created = properties.at(creation_time_at); created.number()) {
        basic.timestamp = created.seconds();
    }
    basic.delivery_mode = octet_of(annotations.find("x-basic-delivery-mode"));
    basic.priority = octet_of(annotations.find("x-basic-priority"));
    basic.expiration = annotations.find("x-basic-expiration").string();
    if (version < containers_version) {
        convert_legacy(*this, basic);
    } else {
        convert_current(*this, version, basic);
    }
    if (has_encoded_body(*this, version)) {
        basic.type = "amqp-1.0";
    }
    return basic;
}

bool Amqp10Message::is_legacy_basic() const {
    bool plain = header.type == ValueType::null && !has_delivery_annotations && data.size() == 1 &&
                 encoded_body.size() == body_and_footer.size() &&
                 annotations.find("x-exchange").is_string();
    for_each_entry(annotations, [&](std::string_view name, const Amqp10Value&) {
        plain &= name.starts_with("x-basic-") || name == "x-exchange" || name == "x-routing-key";
    });
    for (const auto field : {to_at, subject_at, expiry_time_at, group_id_at, group_sequence_at,
                             reply_to_group_id_at}) {
        plain &= properties.at(field).type == ValueType::null;
    }
    return plain;
}

}  // namespace hot_backup
