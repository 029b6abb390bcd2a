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
    char code = 0;       // AMQP 0-9-1 type code of a number or boolean
    unsigned width = 0;  // its size in AMQP 0-9-1, in bytes
    std::uint64_t bits = 0;
    std::string_view bytes;
    std::vector<Amqp10Value> items;  // list or array elements; alternating map keys and values

    // Error failed: the bytes are not a valid value.
    static Amqp10Value read(FieldReader& reader);
    static void skip(FieldReader& reader);
    // Builds a map from a list of pairs. Error failed: the term is not such a list.
    static Amqp10Value of_pairs(erlang::TermView list);

    bool is_string() const noexcept { return type == Type::text || type == Type::symbol; }
    // Both return a null value if the position or the key does not exist.
    const Amqp10Value& at(std::size_t position) const noexcept;
    const Amqp10Value& find(std::string_view key) const noexcept;

    std::optional<std::uint64_t> number() const;
    std::optional<std::string> string() const;  // also accepts a binary
    // Converts a timestamp to seconds.
    std::uint64_t seconds() const noexcept;
    // Formats a UUID as a string.
    std::string uuid_text() const;
    // Nothing for the type `other`. `binary_code` is the type that a binary gets.
    std::optional<std::string> field(char binary_code) const;
};

}  // namespace hot_backup
