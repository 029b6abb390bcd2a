// AMQP 1.0 value: decodes the type system of AMQP 1.0, from its encoding or from the terms that
// RabbitMQ parses it into, and converts values to AMQP 0-9-1 fields.
#pragma once

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Views the bytes that it was read from.
struct Amqp10Value {
    // `other` has no counterpart in AMQP 0-9-1, or is nested too deeply.
    enum class Type {
        null,
        number,
        ulong,
        timestamp,
        binary,
        text,
        symbol,
        uuid,
        list,
        map,
        other
    };

    Type type = Type::null;
    char code = 0;       // of a number in AMQP 0-9-1, booleans included
    unsigned width = 0;  // its bytes there
    std::uint64_t bits = 0;
    std::string_view bytes;
    std::vector<Amqp10Value> items;  // of a list or an array; of a map, keys and values in turn

    // Error failed: the bytes are no value.
    static Amqp10Value read(FieldReader& reader);
    static void skip(FieldReader& reader);
    // A map, from a list of pairs. Error failed: the term is none.
    static Amqp10Value of_pairs(erlang::TermView list);

    bool is_string() const noexcept { return type == Type::text || type == Type::symbol; }
    // A null beyond the end of the list, and for a key that the map does not have.
    const Amqp10Value& at(std::size_t position) const noexcept;
    const Amqp10Value& find(std::string_view key) const noexcept;

    std::optional<std::uint64_t> number() const;
    std::optional<std::string> string() const;  // also of a binary
    // Of a timestamp.
    std::uint64_t seconds() const noexcept;
    // Of a UUID.
    std::string uuid_text() const;
    // Nothing for the type `other`. `binary_code` is the type that a binary gets.
    std::optional<std::string> field(char binary_code) const;
};

}  // namespace hot_backup
