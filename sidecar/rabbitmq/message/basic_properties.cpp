#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>
#include <concepts>
#include <utility>

namespace hot_backup {
namespace {

constexpr unsigned first_property_flag = 1U << 15U;

void read_property(FieldReader& reader, std::string& text) {
    text = reader.short_string();
}

template <std::unsigned_integral Number>
void read_property(FieldReader& reader, Number& number) {
    number = static_cast<Number>(reader.number(sizeof number));
}

void read_property(FieldReader& reader, MessageHeaders& headers) {
    for (FieldReader rows(reader.long_string()); !rows.at_end();) {
        const auto name = rows.short_string();
        headers.push_back({std::string(name), std::string(rows.field_value())});
    }
}

// Each returns whether the property was written.
bool write_property(std::string& out, const std::string& text) {
    if (text.size() > longest_short_string) {
        return false;
    }
    append_big_endian(out, text.size(), 1);
    out += text;
    return true;
}

bool write_property(std::string& out, std::unsigned_integral auto number) {
    append_big_endian(out, number, sizeof number);
    return true;
}

bool write_property(std::string& out, const MessageHeaders& headers) {
    std::string table;
    for (const auto& [name, value] : headers) {
        if (name.size() <= longest_short_string) {
            append_table_row(table, name, value);
        }
    }
    append_long_string(out, table);
    return true;
}

std::string death_table(const MessageDeath& death) {
    std::string keys;
    for (const auto key : death.routing_keys) {
        keys += sized_field('S', key);
    }
    std::string table;
    if (death.ttl) {
        append_table_row(table, "original-expiration",
                         sized_field('S', std::to_string(*death.ttl)));
    }
    append_table_row(table, "count", number_field('l', death.count, 8));
    append_table_row(table, "reason", sized_field('S', death.reason));
    append_table_row(table, "queue", sized_field('S', death.queue));
    append_table_row(table, "time", number_field('T', death.first_time / 1000, 8));
    append_table_row(table, "exchange", sized_field('S', death.exchange));
    append_table_row(table, "routing-keys", sized_field('A', keys));
    return table;
}

}  // namespace

BasicProperties BasicProperties::decode(std::string_view bytes) {
    BasicProperties properties;
    FieldReader reader(bytes);
    const auto flags = reader.number(2);
    auto flag = first_property_flag;
    for_each_property(properties, [&](auto& property) {
        if ((flags & flag) != 0) {
            read_property(reader, property.emplace());
        }
        flag >>= 1U;
    });
    if (!reader.at_end()) {
        refuse_properties();
    }
    return properties;
}

std::string BasicProperties::encode() const {
    std::string bytes(2, '\0');
    unsigned flags = 0;
    auto flag = first_property_flag;
    for_each_property(*this, [&](const auto& property) {
        if (property && write_property(bytes, *property)) {
            flags |= flag;
        }
        flag >>= 1U;
    });
    bytes[0] = static_cast<char>(flags >> 8U);
    bytes[1] = static_cast<char>(flags);
    return bytes;
}

void BasicProperties::prepend_header(std::string_view name, std::string value) {
    auto& all = headers ? *headers : headers.emplace();
    all.insert(all.begin(), {std::string(name), std::move(value)});
}

void BasicProperties::sort_headers() {
    if (headers && !std::ranges::is_sorted(*headers, {}, &MessageHeader::name)) {
        std::ranges::stable_sort(*headers, {}, &MessageHeader::name);
    }
}

void BasicProperties::deduplicate_headers() {
    sort_headers();
    if (headers) {
        const auto same = [](const auto& one, const auto& other) { return one.name == other.name; };
        headers->erase(std::unique(headers->begin(), headers->end(), same), headers->end());
    }
}

bool BasicProperties::rename_routing_headers() {
    bool renamed = false;
    if (headers) {
        for (auto& header : *headers) {
            if (header.name == "CC" || header.name == "BCC") {
                header.name.insert(0, "x-original-");
                renamed = true;
            }
        }
    }
    return renamed;
}

void BasicProperties::move_user_id_to_header() {
    if (user_id) {
        prepend_header("x-original-user-id", sized_field('S', *user_id));
        user_id.reset();
    }
}

std::string deaths_field(const std::vector<MessageDeath>& deaths) {
    std::string tables;
    for (const auto& death : deaths) {
        tables += sized_field('F', death_table(death));
    }
    return sized_field('A', tables);
}

}  // namespace hot_backup
