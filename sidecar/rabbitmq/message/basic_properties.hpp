// Basic properties: the properties of an AMQP 0-9-1 message, decoded so that they can be changed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct MessageHeader {
    std::string name;
    std::string value;  // encoded, with its type code
};
using MessageHeaders = std::vector<MessageHeader>;

struct BasicProperties {
    using Text = std::optional<std::string>;

    Text content_type;
    Text content_encoding;
    std::optional<MessageHeaders> headers;
    std::optional<std::uint8_t> delivery_mode;
    std::optional<std::uint8_t> priority;
    Text correlation_id;
    Text reply_to;
    Text expiration;
    Text message_id;
    std::optional<std::uint64_t> timestamp;
    Text type;
    Text user_id;
    Text app_id;
    Text cluster_id;

    // Error failed: the bytes are not valid properties.
    static BasicProperties decode(std::string_view bytes);
    // Omits strings and header names that are too long for AMQP 0-9-1.
    std::string encode() const;

    // Puts the header before all others.
    void prepend_header(std::string_view name, std::string value);
    // The sort is stable.
    void sort_headers();
    // Sorts the headers and keeps the first of each name.
    void deduplicate_headers();

    // Renames CC and BCC to x-original-CC and x-original-BCC. Returns whether there were any.
    bool rename_routing_headers();
    // Replaces any user_id with the header x-original-user-id.
    void move_user_id_to_header();
};

// Calls `visit` with each property, in the order of the encoding.
template <typename Properties, typename Visit>
void for_each_property(Properties& all, Visit visit) {
    [&](auto&... property) { (visit(property), ...); }(
        all.content_type, all.content_encoding, all.headers, all.delivery_mode, all.priority,
        all.correlation_id, all.reply_to, all.expiration, all.message_id, all.timestamp, all.type,
        all.user_id, all.app_id, all.cluster_id);
}

// One entry of the header x-death.
struct MessageDeath {
    std::string_view queue;
    std::string_view reason;
    std::string_view exchange;
    std::vector<std::string_view> routing_keys;
    std::uint64_t count = 0;
    std::uint64_t first_time = 0;  // milliseconds since 1970
    std::optional<std::uint64_t> ttl;
};

// The value of the header x-death.
std::string deaths_field(const std::vector<MessageDeath>& deaths);

}  // namespace hot_backup
