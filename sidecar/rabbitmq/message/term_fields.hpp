// Term fields: reads the parts of a message that RabbitMQ stores as Erlang terms. Every function
// throws Error (failed) for a term of another shape.
#pragma once

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// Bounds the recursion over nested values.
inline constexpr unsigned deepest_stored_value = 100;

[[noreturn]] void refuse_stored_form(std::string_view what);

// The lowest 64 bits of an integer of any size, after a division.
std::uint64_t integer_bits(erlang::TermView integer, unsigned divisor = 1);
// The bits of a float in IEEE 754, of 4 or 8 bytes.
std::uint64_t float_bits(erlang::TermView number, unsigned bytes);

void append_iodata(std::string& out, erlang::TermView iodata);

// Converts a list of `{Name, Type, Value}`: headers, or the arguments of a declaration.
MessageHeaders table_of_term(erlang::TermView table);

// Converts a 'P_basic' record.
BasicProperties properties_of_record(erlang::TermView record);

}  // namespace hot_backup
