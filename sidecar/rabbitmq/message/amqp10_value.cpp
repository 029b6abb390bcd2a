#include "sidecar/rabbitmq/message/amqp10_value.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/term_fields.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

namespace hot_backup {
namespace {

using erlang::TermView;
using ValueType = Amqp10Value::Type;

// AMQP 1.0, part 1, section 1.6. `name` is RabbitMQ's tag for the type.
struct Amqp10Type {
    std::string_view name;
    std::string_view format_codes;
    ValueType type;
    char code = 0;
    unsigned width = 0;
};
constexpr std::array<Amqp10Type, 20> amqp10_types{
    {{"utf8", "\xa1\xb1", ValueType::text},
     {"symbol", "\xa3\xb3", ValueType::symbol},
     {"binary", "\xa0\xb0", ValueType::binary},
     {"null", "\x40", ValueType::null},
     {"boolean", "\x41\x42\x56", ValueType::number, 't', 1},
     {"ubyte", "\x50", ValueType::number, 'B', 1},
     {"ushort", "\x60", ValueType::number, 'u', 2},
     {"uint", "\x43\x52\x70", ValueType::number, 'i', 4},
     {"ulong", "\x44\x53\x80", ValueType::ulong, 'l', 8},
     {"byte", "\x51", ValueType::number, 'b', 1},
     {"short", "\x61", ValueType::number, 's', 2},
     {"int", "\x54\x71", ValueType::number, 'I', 4},
     {"long", "\x55\x81", ValueType::number, 'l', 8},
     {"float", "\x72", ValueType::number, 'f', 4},
     {"double", "\x82", ValueType::number, 'd', 8},
     {"timestamp", "\x83", ValueType::timestamp, 'T', 8},
     {"uuid", "\x98", ValueType::uuid},
     {"list", "\x45\xc0\xd0", ValueType::list},
     {"array", "\xe0\xf0", ValueType::list},
     {"map", "\xc1\xd1", ValueType::map}}};

constexpr unsigned described_code = 0x00;
constexpr unsigned true_code = 0x41;
constexpr unsigned small_int_code = 0x54;
constexpr unsigned small_long_code = 0x55;
constexpr unsigned first_array_code = 0xe0;
// Elements of an array can be zero bytes long, so the input does not bound their number.
constexpr std::size_t most_values = 1'000'000;

const Amqp10Value null_value;

constexpr Amqp10Type other_amqp10_type{"", "", ValueType::other};

constexpr auto amqp10_types_by_format = [] {
    std::array<const Amqp10Type*, 256> types{};
    types.fill(&other_amqp10_type);
    for (const auto& type : amqp10_types) {
        for (const char format : type.format_codes) {
            types[static_cast<unsigned char>(format)] = &type;
        }
    }
    return types;
}();

Amqp10Value value_of_type(const Amqp10Type& type) {
    return {type.type, type.code, type.width, 0, {}, {}};
}

// The high nibble of a format code gives the width of the value, or of its length field.
std::size_t length_width(unsigned format) {
    return (format & 0x10U) == 0 ? 1 : 4;
}

std::string_view take_content(FieldReader& reader, unsigned format) {
    constexpr std::array<std::size_t, 6> fixed_widths{0, 1, 2, 4, 8, 16};
    const unsigned category = format >> 4U;
    if (category < 4) {
        refuse_stored_form("an AMQP 1.0 value has an unknown format code");
    }
    return reader.take(category < 10 ? fixed_widths[category - 4]
                                     : reader.number(length_width(format)));
}

struct Constructor {
    unsigned format = 0;
    bool described = false;
};

Constructor read_constructor(FieldReader& reader) {
    Constructor constructor;
    while ((constructor.format = static_cast<unsigned>(reader.number(1))) == described_code) {
        constructor.described = true;
        take_content(reader, static_cast<unsigned>(reader.number(1)));
    }
    return constructor;
}

std::uint64_t bits_of_content(unsigned format, std::string_view content) {
    if (format == small_int_code || format == small_long_code) {
        return static_cast<std::uint64_t>(std::int64_t{static_cast<std::int8_t>(content.front())});
    }
    return format == true_code ? 1 : from_big_endian(content);
}

Amqp10Value read_value(FieldReader& reader, Constructor constructor, unsigned depth,
                       std::size_t& budget) {
    const auto format = constructor.format;
    const auto content = take_content(reader, format);
    const bool is_known = !constructor.described && depth < deepest_stored_value;
    auto value = value_of_type(is_known ? *amqp10_types_by_format[format] : other_amqp10_type);
    value.bytes = content;
    if (value.width != 0) {
        value.bits = bits_of_content(format, content);
    }
    if ((value.type != ValueType::list && value.type != ValueType::map) || content.empty()) {
        return value;
    }
    FieldReader items(content);
    const auto count = items.number(length_width(format));
    if (count > budget) {
        value.type = ValueType::other;
        return value;
    }
    budget -= count;
    constexpr std::uint64_t usual_items = 16;
    value.items.reserve(std::min(count, usual_items));
    const bool is_array = format >= first_array_code;
    const auto shared = is_array && count > 0 ? read_constructor(items) : Constructor{};
    for (auto left = count; left > 0; --left) {
        value.items.push_back(
            read_value(items, is_array ? shared : read_constructor(items), depth + 1, budget));
    }
    return value;
}

Amqp10Value value_of_term(TermView term, unsigned depth);

Amqp10Value map_of_term(TermView pairs, unsigned depth) {
    Amqp10Value map;
    map.type = ValueType::map;
    pairs.for_each([&](TermView pair) {
        map.items.push_back(value_of_term(pair[0], depth + 1));
        map.items.push_back(value_of_term(pair[1], depth + 1));
    });
    return map;
}

Amqp10Value value_of_term(TermView term, unsigned depth) {
    const bool is_bare = term.type() == TermView::Type::atom;
    if (is_bare && !term.is_atom("true") && !term.is_atom("false")) {
        return {};
    }
    const auto name = is_bare ? "boolean" : term[0].atom();
    const auto* type = std::ranges::find(amqp10_types, name, &Amqp10Type::name);
    const bool is_known = type != amqp10_types.end() && depth < deepest_stored_value;
    auto value = value_of_type(is_known ? *type : other_amqp10_type);
    const auto content = is_bare ? term : term[term.arity() - 1];
    if (value.type == ValueType::map) {
        return map_of_term(content, depth);
    }
    if (value.type == ValueType::list) {
        content.for_each(
            [&](TermView item) { value.items.push_back(value_of_term(item, depth + 1)); });
    } else if (value.code == 't') {
        value.bits = content.is_atom("true") ? 1 : 0;
    } else if (value.code == 'f' || value.code == 'd') {
        value.bits = float_bits(content, value.width);
    } else if (value.width != 0) {
        value.bits = integer_bits(content);
    } else if (value.type != ValueType::other) {
        value.bytes = content.binary();
    }
    if (value.type == ValueType::uuid && value.bytes.size() != 16) {
        value.type = ValueType::other;
    }
    return value;
}

// RabbitMQ's AMQP 0-9-1 has no infinity and no NaN.
bool is_finite(const Amqp10Value& value) {
    if (value.code == 'f') {
        return std::isfinite(std::bit_cast<float>(static_cast<std::uint32_t>(value.bits)));
    }
    return value.code != 'd' || std::isfinite(std::bit_cast<double>(value.bits));
}

std::string table_of_map(const Amqp10Value& map, char binary_code) {
    std::string table;
    for (std::size_t at = 0; at + 1 < map.items.size(); at += 2) {
        const auto name = map.items[at].string();
        const auto field = map.items[at + 1].field(binary_code);
        if (name && name->size() <= longest_short_string && field) {
            append_table_row(table, *name, *field);
        }
    }
    return table;
}

}  // namespace

Amqp10Value Amqp10Value::read(FieldReader& reader) {
    auto budget = most_values;
    return read_value(reader, read_constructor(reader), 0, budget);
}

void Amqp10Value::skip(FieldReader& reader) {
    take_content(reader, read_constructor(reader).format);
}

Amqp10Value Amqp10Value::of_pairs(TermView list) {
    return map_of_term(list, 0);
}

const Amqp10Value& Amqp10Value::at(std::size_t position) const noexcept {
    return position < items.size() ? items[position] : null_value;
}

const Amqp10Value& Amqp10Value::find(std::string_view key) const noexcept {
    for (std::size_t position = 0; position + 1 < items.size(); position += 2) {
        if (items[position].is_string() && items[position].bytes == key) {
            return items[position + 1];
        }
    }
    return null_value;
}

std::optional<std::uint64_t> Amqp10Value::number() const {
    return width == 0 ? std::nullopt : std::optional(bits);
}

std::optional<std::string> Amqp10Value::string() const {
    return is_string() || type == Type::binary ? std::optional<std::string>(bytes) : std::nullopt;
}

std::uint64_t Amqp10Value::seconds() const noexcept {
    return static_cast<std::uint64_t>(static_cast<std::int64_t>(bits) / 1000);
}

std::string Amqp10Value::uuid_text() const {
    auto text = to_hex(bytes);
    for (const std::size_t position : {20U, 16U, 12U, 8U}) {
        text.insert(position, 1, '-');
    }
    return text;
}

std::optional<std::string> Amqp10Value::field(char binary_code) const {
    switch (type) {
        case Type::null:
            return "V";
        case Type::number:
        case Type::ulong:
            return is_finite(*this) ? std::optional(number_field(code, bits, width)) : std::nullopt;
        case Type::timestamp:
            return number_field(code, seconds(), width);
        case Type::binary:
            return sized_field(binary_code, bytes);
        case Type::text:
        case Type::symbol:
            return sized_field('S', bytes);
        case Type::uuid:
            return sized_field('S', "urn:uuid:" + uuid_text());
        case Type::list: {
            std::string fields;
            for (const auto& item : items) {
                fields += item.field(binary_code).value_or("");
            }
            return sized_field('A', fields);
        }
        case Type::map:
            return sized_field('F', table_of_map(*this, binary_code));
        case Type::other:
            break;
    }
    return std::nullopt;
}

}  // namespace hot_backup
