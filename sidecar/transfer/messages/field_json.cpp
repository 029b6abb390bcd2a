#include "sidecar/transfer/messages/field_json.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

constexpr unsigned deepest = 100;
constexpr std::size_t longest_name = 255;
constexpr std::size_t longest_string = std::numeric_limits<std::uint32_t>::max();
// A double represents all integers up to this value exactly.
constexpr std::uint64_t most_exact = std::uint64_t{1} << 53U;

struct WholeType {
    char code;  // as in rabbit_binary_parser.erl
    const char* name;
    unsigned bytes;
    bool is_signed;
};
constexpr std::array<WholeType, 8> whole_types{{{'b', "$int8", 1, true},
                                                {'B', "$uint8", 1, false},
                                                {'s', "$int16", 2, true},
                                                {'u', "$uint16", 2, false},
                                                {'I', "$int32", 4, true},
                                                {'i', "$uint32", 4, false},
                                                {'l', "$int64", 8, true},
                                                {'T', "$timestamp", 8, false}}};

// A number of up to 64 bits, with or without a sign.
struct Whole {
    bool negative = false;
    std::uint64_t bits = 0;  // as a negative number has them
};

[[noreturn]] void refuse(const OrderedJson& json, const std::string& expected) {
    throw_invalid_message("expected " + expected + ", got " + json_excerpt(json));
}

OrderedJson typed(const char* type, OrderedJson value) {
    OrderedJson json;
    json[type] = std::move(value);
    return json;
}

// The type name and value of an explicitly typed field; null for any other JSON.
const OrderedJson::object_t::value_type* typed_value(const OrderedJson& json) {
    const auto* object = json.get_ptr<const OrderedJson::object_t*>();
    return object != nullptr && object->size() == 1 && object->front().first.starts_with('$')
               ? &object->front()
               : nullptr;
}

// ---- to JSON

OrderedJson whole_json(FieldReader& reader, const WholeType& type) {
    const auto unused = 64 - 8 * type.bytes;
    const auto bits = reader.number(type.bytes) << unused;
    if (!type.is_signed) {
        return typed(type.name, whole_number_json(bits >> unused));
    }
    const auto number = static_cast<std::int64_t>(bits) >> unused;
    const bool large = number < std::numeric_limits<std::int32_t>::min() ||
                       number > std::numeric_limits<std::int32_t>::max();
    const auto size = number < 0 ? std::uint64_t{0} - static_cast<std::uint64_t>(number)
                                 : static_cast<std::uint64_t>(number);
    if (size > most_exact) {
        return typed(type.name, std::to_string(number));
    }
    return type.code == 'I' || large ? OrderedJson(number) : typed(type.name, number);
}

OrderedJson real_json(double number, const char* type) {
    if (!std::isfinite(number)) {
        refuse_properties();
    }
    const bool is_plain = type == nullptr && number != std::trunc(number);
    return is_plain ? OrderedJson(number) : typed(type == nullptr ? "$double" : type, number);
}

// `places` is the number of digits after the decimal point.
std::string decimal_text(std::size_t places, std::uint64_t value) {
    auto text = std::to_string(value);
    if (places > 0) {
        text.insert(0, text.size() <= places ? places + 1 - text.size() : 0, '0');
        text.insert(text.size() - places, 1, '.');
    }
    return text;
}

// Limits the nesting depth to prevent a stack overflow.
void check_depth(unsigned depth) {
    if (depth > deepest) {
        throw Error(ErrorCode::failed, "a message has headers nested more than 100 levels deep",
                    "Skip it with --from.");
    }
}

OrderedJson rows_json(std::string_view table, unsigned depth);

OrderedJson value_json(FieldReader& reader, unsigned depth) {
    const char code = reader.take(1).front();
    switch (code) {
        case 'V':
            return nullptr;
        case 't':
            return reader.number(1) != 0;
        case 'S':
            return text_json(reader.long_string());
        case 'x':
            return typed("$binary", to_base64(reader.long_string()));
        case 'f':
            return real_json(std::bit_cast<float>(static_cast<std::uint32_t>(reader.number(4))),
                             "$float");
        case 'd':
            return real_json(std::bit_cast<double>(reader.number(8)), nullptr);
        case 'D': {
            const auto places = reader.number(1);
            return typed("$decimal", decimal_text(places, reader.number(4)));
        }
        case 'F':
            return rows_json(reader.long_string(), depth + 1);
        case 'A': {
            auto array = OrderedJson::array();
            for (FieldReader elements(reader.long_string()); !elements.at_end();) {
                check_depth(depth + 1);
                array.push_back(value_json(elements, depth + 1));
            }
            return array;
        }
        default:
            break;
    }
    // RabbitMQ takes both of them for one type.
    const auto* type = std::ranges::find(whole_types, code == 'L' ? 'l' : code, &WholeType::code);
    if (type == whole_types.end()) {
        refuse_properties();
    }
    return whole_json(reader, *type);
}

// Converts a table to a JSON object where possible, which requires unique UTF-8 names.
OrderedJson rows_json(std::string_view table, unsigned depth) {
    check_depth(depth);
    std::vector<std::pair<std::string_view, OrderedJson>> rows;
    std::set<std::string_view> names;
    bool is_object = true;
    for (FieldReader reader(table); !reader.at_end();) {
        const auto name = reader.short_string();
        is_object = is_object && names.insert(name).second && is_utf8(name);
        rows.emplace_back(name, value_json(reader, depth));
    }
    if (is_object && !(rows.size() == 1 && rows.front().first.starts_with('$'))) {
        auto object = OrderedJson::object();
        for (auto& [name, value] : rows) {
            object[std::string(name)] = std::move(value);
        }
        return object;
    }
    auto pairs = OrderedJson::array();
    for (auto& [name, value] : rows) {
        pairs.push_back(OrderedJson::array({text_json(name), std::move(value)}));
    }
    return typed("$table", std::move(pairs));
}

// ---- from JSON

std::optional<Whole> read_whole(const OrderedJson& json) {
    if (json.is_number_unsigned()) {
        return Whole{false, json.get<std::uint64_t>()};
    }
    if (json.is_number_integer()) {
        const auto number = json.get<std::int64_t>();
        return Whole{number < 0, static_cast<std::uint64_t>(number)};
    }
    const auto* text = json.get_ptr<const std::string*>();
    if (text == nullptr) {
        return std::nullopt;
    }
    const auto parse = [&](auto& number) {
        const auto* end = text->data() + text->size();
        const auto [rest, error] = std::from_chars(text->data(), end, number);
        return error == std::errc() && rest == end;
    };
    if (std::uint64_t number = 0; parse(number)) {
        return Whole{false, number};
    }
    if (std::int64_t number = 0; parse(number)) {
        return Whole{true, static_cast<std::uint64_t>(number)};
    }
    return std::nullopt;
}

bool fits(const Whole& number, const WholeType& type) {
    const auto unused = 64 - 8 * type.bytes;
    if (number.negative) {
        return type.is_signed && static_cast<std::int64_t>(number.bits) >=
                                     std::numeric_limits<std::int64_t>::min() >> unused;
    }
    const auto most = std::numeric_limits<std::uint64_t>::max() >> unused;
    return number.bits <= (type.is_signed ? most / 2 : most);
}

void append_whole(const OrderedJson& json, const WholeType& type, std::string& out) {
    const auto number = read_whole(json);
    if (!number || !fits(*number, type)) {
        refuse(json, std::string("a number of type ") + type.name);
    }
    out += type.code;
    append_big_endian(out, number->bits, type.bytes);
}

void append_real(const OrderedJson& json, bool is_float, std::string& out) {
    const auto number = json.is_number() ? json.get<double>() : std::nan("");
    const auto less = static_cast<float>(number);
    if (!std::isfinite(is_float ? less : number)) {
        refuse(json, std::string("a number of type ") + (is_float ? "$float" : "$double"));
    }
    out += is_float ? 'f' : 'd';
    if (is_float) {
        append_big_endian(out, std::bit_cast<std::uint32_t>(less), 4);
    } else {
        append_big_endian(out, std::bit_cast<std::uint64_t>(number), 8);
    }
}

void append_decimal(const OrderedJson& json, std::string& out) {
    const auto* text = json.get_ptr<const std::string*>();
    auto digits = text == nullptr ? std::string() : *text;
    const auto point = std::min(digits.find('.'), digits.size());
    const auto places = digits.size() - std::min(point + 1, digits.size());
    digits.erase(point, 1);
    const bool all_digits = digits.find_first_not_of("0123456789") == std::string::npos;
    const auto value = read_whole(digits);
    if (!all_digits || !value || value->bits > std::numeric_limits<std::uint32_t>::max() ||
        places > 255) {
        refuse(json, "a $decimal such as \"12.50\"");
    }
    out += 'D';
    append_big_endian(out, places, 1);
    append_big_endian(out, value->bits, 4);
}

void append_rows(const OrderedJson& json, unsigned depth, std::string& out);

void append_typed(const OrderedJson& json, const std::string& type, const OrderedJson& value,
                  unsigned depth, std::string& out) {
    const auto* whole = std::ranges::find(whole_types, type, &WholeType::name);
    if (whole != whole_types.end()) {
        append_whole(value, *whole, out);
    } else if (type == "$double" || type == "$float") {
        append_real(value, type == "$float", out);
    } else if (type == "$decimal") {
        append_decimal(value, out);
    } else if (type == "$binary") {
        out += 'x';
        append_long_string(out, text_of(typed("$base64", value), longest_string));
    } else if (type == "$base64") {
        out += 'S';
        append_long_string(out, text_of(json, longest_string));
    } else if (type == "$table") {
        out += 'F';
        std::string rows;
        append_rows(json, depth + 1, rows);
        append_long_string(out, rows);
    } else {
        refuse(json, "a known type, such as $int64");
    }
}

void append_value(const OrderedJson& json, unsigned depth, std::string& out) {
    if (const auto* value = typed_value(json)) {
        append_typed(json, value->first, value->second, depth, out);
        return;
    }
    std::string content;
    switch (json.type()) {
        case OrderedJson::value_t::null:
            out += 'V';
            return;
        case OrderedJson::value_t::boolean:
            out += 't';
            append_big_endian(out, json.get<bool>() ? 1 : 0, 1);
            return;
        case OrderedJson::value_t::string:
            out += 'S';
            append_long_string(out, json.get_ref<const std::string&>());
            return;
        case OrderedJson::value_t::number_float:
            append_real(json, false, out);
            return;
        case OrderedJson::value_t::array:
            if (depth >= deepest) {
                refuse(json, "at most 100 levels of nesting");
            }
            for (const auto& element : json) {
                append_value(element, depth + 1, content);
            }
            out += 'A';
            append_long_string(out, content);
            return;
        case OrderedJson::value_t::object:
            append_rows(json, depth + 1, content);
            out += 'F';
            append_long_string(out, content);
            return;
        default: {
            const auto number = read_whole(json);
            const auto type = std::ranges::find_if(whole_types, [&](const WholeType& one) {
                return (one.code == 'I' || one.code == 'l') && fits(*number, one);
            });
            append_whole(json, type == whole_types.end() ? whole_types.back() : *type, out);
        }
    }
}

void append_row(std::string_view name, const OrderedJson& value, unsigned depth, std::string& out) {
    append_big_endian(out, name.size(), 1);
    out += name;
    append_value(value, depth, out);
}

void append_rows(const OrderedJson& json, unsigned depth, std::string& out) {
    if (depth > deepest) {
        refuse(json, "at most 100 levels of nesting");
    }
    const auto* pairs = typed_value(json);
    if (pairs != nullptr && pairs->first == "$table" && pairs->second.is_array()) {
        for (const auto& row : pairs->second) {
            if (!row.is_array() || row.size() != 2) {
                refuse(row, "a [name, value] pair");
            }
            append_row(text_of(row[0], longest_name), row[1], depth, out);
        }
        return;
    }
    if (pairs != nullptr || !json.is_object()) {
        refuse(json, "an object");
    }
    for (const auto& [name, value] : json.items()) {
        append_row(text_of(name, longest_name), value, depth, out);
    }
}

}  // namespace

void throw_invalid_message(const std::string& what) {
    throw Error(ErrorCode::failed, what,
                "See \"Message format\" in the manual (docs/messages.md).");
}

std::string json_excerpt(const OrderedJson& json) {
    constexpr std::size_t shown = 60;
    const auto text = to_line(json);
    return text.size() > shown ? replace_invalid_utf8(text.substr(0, shown)) + "..." : text;
}

OrderedJson text_json(std::string_view bytes) {
    return is_utf8(bytes) ? OrderedJson(bytes) : typed("$base64", to_base64(bytes));
}

std::string text_of(const OrderedJson& json, std::size_t longest) {
    std::optional<std::string> text;
    const auto* bytes = typed_value(json);
    if (json.is_string()) {
        text = json.get<std::string>();
    } else if (bytes != nullptr && bytes->first == "$base64" && bytes->second.is_string()) {
        text = from_base64(bytes->second.get_ref<const std::string&>());
    }
    if (!text) {
        refuse(json, "a string or {\"$base64\": \"...\"}");
    }
    if (text->size() > longest) {
        refuse(json, "at most " + std::to_string(longest) + " bytes");
    }
    return std::move(*text);
}

OrderedJson whole_number_json(std::uint64_t number) {
    return number > most_exact ? OrderedJson(std::to_string(number)) : OrderedJson(number);
}

std::uint64_t whole_number_of(const OrderedJson& json, std::uint64_t most) {
    const auto number = read_whole(json);
    if (!number || number->negative || number->bits > most) {
        refuse(json, "a number from 0 to " + std::to_string(most));
    }
    return number->bits;
}

OrderedJson table_json(std::string_view table) {
    return rows_json(table, 0);
}

std::string table_bytes(const OrderedJson& json) {
    std::string table;
    append_rows(json, 0, table);
    return table;
}

std::string scalar_field_text(std::string_view field) {
    if (field.starts_with('S') || field.starts_with('x')) {
        return std::string(FieldReader(field.substr(1)).long_string());
    }
    FieldReader reader(field);
    const auto json = value_json(reader, 0);
    const auto& value = json.is_object() ? json.front() : json;
    return value.is_string() ? value.get<std::string>() : to_line(value);
}

}  // namespace hot_backup
