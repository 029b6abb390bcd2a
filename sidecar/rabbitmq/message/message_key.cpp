#include "sidecar/rabbitmq/message/message_key.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::string_view message_id_key = "message-id";
constexpr std::string_view header_key_prefix = "header:";

// Empty for a type that cannot be an ID.
std::string id_of_field(std::string_view field) {
    const auto value = field.substr(1);
    const auto has_type = [&](std::string_view codes) { return codes.contains(field.front()); };
    if (has_type("Sx")) {
        return std::string(FieldReader(value).long_string());
    }
    if (has_type("Bui")) {
        return std::to_string(from_big_endian(value));
    }
    if (has_type("bsIlL")) {
        const auto unused_bits = 64 - 8 * value.size();
        return std::to_string(static_cast<std::int64_t>(from_big_endian(value) << unused_bits) >>
                              unused_bits);
    }
    return {};
}

std::string id_in_header(const BasicProperties& basic, std::string_view name) {
    if (!basic.headers) {
        return {};
    }
    const auto found = std::ranges::find(*basic.headers, name, &MessageHeader::name);
    return found == basic.headers->end() ? std::string() : id_of_field(found->value);
}

}  // namespace

MessageKey MessageKey::parse(std::string_view text) {
    if (text == message_id_key) {
        return {};
    }
    if (text.starts_with(header_key_prefix)) {
        const auto name = text.substr(header_key_prefix.size());
        if (!name.empty() && name.size() <= longest_short_string) {
            return {std::string(name)};
        }
    }
    throw Error(ErrorCode::usage, "invalid --match-by \"" + std::string(text) + "\"",
                "Use message-id, or header:NAME with a name of 1 to 255 bytes.");
}

std::string MessageKey::text() const {
    return header.empty() ? std::string(message_id_key) : std::string(header_key_prefix) + header;
}

std::optional<std::string> MessageKey::of(const Message& message) const {
    const auto basic = BasicProperties::decode(message.properties);
    // RabbitMQ moves a binary or long AMQP 1.0 message ID to the header x-message-id.
    auto id = header.empty() ? basic.message_id.value_or(id_in_header(basic, "x-message-id"))
                             : id_in_header(basic, header);
    return id.empty() ? std::nullopt : std::optional(std::move(id));
}

}  // namespace hot_backup
