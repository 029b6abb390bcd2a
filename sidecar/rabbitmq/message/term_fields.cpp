#include "sidecar/rabbitmq/message/term_fields.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <array>
#include <bit>
#include <cmath>
#include <concepts>
#include <limits>

namespace hot_backup {
namespace {

using erlang::TermView;

struct IntegerFieldType {
    std::string_view name;
    char code;
    unsigned bytes;
};
constexpr std::array<IntegerFieldType, 8> integer_field_types{{{"byte", 'b', 1},
                                                               {"unsignedbyte", 'B', 1},
                                                               {"short", 's', 2},
                                                               {"unsignedshort", 'u', 2},
                                                               {"signedint", 'I', 4},
                                                               {"unsignedint", 'i', 4},
                                                               {"long", 'l', 8},
                                                               {"timestamp", 'T', 8}}};

void check_term_depth(unsigned depth) {
    if (depth > deepest_stored_value) {
        refuse_stored_form("its values are nested too deeply");
    }
}

void append_nested_iodata(std::string& out, TermView iodata, unsigned depth) {
    check_term_depth(depth);
    if (iodata.type() == TermView::Type::binary) {
        out += iodata.binary();
    } else if (iodata.type() == TermView::Type::integer) {
        out += static_cast<char>(iodata.integer());
    } else if (const auto tail = iodata.for_each(
                   [&](TermView part) { append_nested_iodata(out, part, depth + 1); })) {
        out += tail->binary();
    }
}

std::string flattened(TermView iodata) {
    std::string bytes;
    append_iodata(bytes, iodata);
    return bytes;
}

std::string field_of_term(std::string_view type, TermView value, unsigned depth) {
    check_term_depth(depth);
    for (const auto& integer : integer_field_types) {
        if (type == integer.name) {
            return number_field(integer.code, integer_bits(value), integer.bytes);
        }
    }
    if (type == "longstr" || type == "binary") {
        return sized_field(type == "binary" ? 'x' : 'S', flattened(value));
    }
    if (type == "bool") {
        return number_field('t', value.is_atom("true") ? 1 : 0, 1);
    }
    if (type == "float" || type == "double") {
        const unsigned bytes = type == "float" ? 4 : 8;
        return number_field(type.front(), float_bits(value, bytes), bytes);
    }
    if (type == "decimal") {
        return number_field('D', integer_bits(value[0]), 1) +
               to_big_endian(integer_bits(value[1]), 4);
    }
    if (type == "void") {
        return "V";
    }
    std::string content;
    if (type == "array") {
        value.for_each(
            [&](TermView item) { content += field_of_term(item[0].atom(), item[1], depth + 1); });
        return sized_field('A', content);
    }
    if (type != "table") {
        refuse_stored_form("a header has an unknown type");
    }
    value.for_each([&](TermView row) {
        const auto name = flattened(row[0]);
        if (name.size() > longest_short_string) {
            refuse_properties();
        }
        append_table_row(content, name, field_of_term(row[1].atom(), row[2], depth + 1));
    });
    return sized_field('F', content);
}

void property_of_term(TermView term, std::string& text) {
    append_iodata(text, term);
}

template <std::unsigned_integral Number>
void property_of_term(TermView term, Number& number) {
    number = static_cast<Number>(integer_bits(term));
}

void property_of_term(TermView term, MessageHeaders& headers) {
    term.for_each([&](TermView row) {
        headers.push_back({flattened(row[0]), field_of_term(row[1].atom(), row[2], 1)});
    });
}

}  // namespace

void refuse_stored_form(std::string_view what) {
    throw Error(ErrorCode::failed, "a message is stored in an unknown format: " + std::string(what),
                "Please report this and include the RabbitMQ version.");
}

std::uint64_t integer_bits(TermView integer, unsigned divisor) {
    constexpr char small_big_tag = 110;
    const auto bytes = integer.bytes();
    constexpr std::size_t longest_int64 = 3 + 7;
    if (bytes.front() != small_big_tag || bytes.size() <= longest_int64) {
        return static_cast<std::uint64_t>(integer.integer() / std::int64_t{divisor});
    }
    // The tag, the length and the sign precede the digits, which are little-endian.
    std::uint64_t quotient = 0;
    std::uint64_t remainder = 0;
    for (auto at = bytes.size(); at > 3; --at) {
        remainder = remainder << 8U | static_cast<unsigned char>(bytes[at - 1]);
        quotient = quotient << 8U | remainder / divisor;
        remainder %= divisor;
    }
    return bytes[2] == 0 ? quotient : 0 - quotient;
}

std::uint64_t float_bits(TermView number, unsigned bytes) {
    const auto term = erlang::decode_item(number.bytes());
    const auto* value = term.as<double>();
    if (value == nullptr ||
        (bytes == 4 && std::abs(*value) > double{std::numeric_limits<float>::max()})) {
        refuse_stored_form("a value is not a float");
    }
    return bytes == 4 ? std::bit_cast<std::uint32_t>(static_cast<float>(*value))
                      : std::bit_cast<std::uint64_t>(*value);
}

void append_iodata(std::string& out, TermView iodata) {
    append_nested_iodata(out, iodata, 0);
}

MessageHeaders table_of_term(TermView table) {
    MessageHeaders rows;
    property_of_term(table, rows);
    return rows;
}

BasicProperties properties_of_record(TermView record) {
    if (!record.is_record("P_basic")) {
        refuse_stored_form("it has no properties");
    }
    BasicProperties properties;
    std::size_t position = 0;
    for_each_property(properties, [&](auto& property) {
        if (const auto term = record[++position]; !term.is_atom("undefined")) {
            property_of_term(term, property.emplace());
        }
    });
    return properties;
}

}  // namespace hot_backup
