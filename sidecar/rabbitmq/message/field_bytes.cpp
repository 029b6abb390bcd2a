#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

namespace hot_backup {
namespace {

void skip_value(FieldReader& reader) {
    switch (reader.take(1).front()) {
        case 'V':
            return;
        case 't':
        case 'b':
        case 'B':
            reader.take(1);
            return;
        case 's':
        case 'u':
            reader.take(2);
            return;
        case 'I':
        case 'i':
        case 'f':
            reader.take(4);
            return;
        case 'D':
            reader.take(5);
            return;
        case 'l':
        case 'L':
        case 'd':
        case 'T':
            reader.take(8);
            return;
        case 'S':
        case 'x':
        case 'A':
        case 'F':
            reader.long_string();
            return;
        default:
            refuse_properties();
    }
}

}  // namespace

void refuse_properties() {
    throw Error(ErrorCode::failed, "a message has properties that AMQP 0-9-1 does not define",
                "Please report this: the source broker sent them.");
}

std::string_view FieldReader::take(std::size_t count) {
    if (count > rest_.size()) {
        refuse_properties();
    }
    const auto taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
}

std::uint64_t FieldReader::number(std::size_t bytes) {
    return from_big_endian(take(bytes));
}

std::string_view FieldReader::field_value() {
    const auto before = rest_;
    skip_value(*this);
    return before.substr(0, before.size() - rest_.size());
}

void append_long_string(std::string& out, std::string_view bytes) {
    append_big_endian(out, bytes.size(), 4);
    out += bytes;
}

std::string number_field(char code, std::uint64_t bits, std::size_t bytes) {
    std::string field(1, code);
    append_big_endian(field, bits, bytes);
    return field;
}

std::string sized_field(char code, std::string_view content) {
    std::string field(1, code);
    append_long_string(field, content);
    return field;
}

void append_table_row(std::string& table, std::string_view name, std::string_view value) {
    append_big_endian(table, name.size(), 1);
    table += name;
    table += value;
}

}  // namespace hot_backup
