// Lossless conversion of message headers to and from JSON: docs/reference/message-rules.md, "Header
// types".
//
// AMQP 0-9-1 has more types than JSON. Each JSON type maps to the AMQP type that clients usually
// send. Any other type is an object with a single key that begins with "$": {"$uint8": 7}.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// Error failed, with a hint that names the format's description.
[[noreturn]] void throw_invalid_message(const std::string& what);
// The beginning of a value, for an error message.
std::string json_excerpt(const OrderedJson& json);

// Returns read(), and adds the name of the field to its error.
template <class Read>
auto in_field(const char* name, const Read& read) {
    try {
        return read();
    } catch (const Error& error) {
        throw Error(error, std::string("invalid \"") + name + "\": " + error.what(), error.hint());
    }
}

// A string, or {"$base64": "..."} of bytes that are not UTF-8.
OrderedJson text_json(std::string_view bytes);
// The inverse of text_json(). Error failed: the value is not a string, or exceeds `longest` bytes.
std::string text_of(const OrderedJson& json, std::size_t longest);

// Encodes a large integer as a string, because programs that use doubles for all numbers, such as
// jq, would round it.
OrderedJson whole_number_json(std::uint64_t number);
// Error failed: the value is not an integer from 0 to `most`.
std::uint64_t whole_number_of(const OrderedJson& json, std::uint64_t most);

// Converts an encoded table without its length prefix. Error failed: the table is malformed, or
// nested a hundred levels deep, which no client sends.
OrderedJson table_json(std::string_view table);
// The inverse of table_json(). Error failed: describes the invalid value.
std::string table_bytes(const OrderedJson& json);

// An encoded value other than a table or an array: the bytes of a string or byte array, or else its
// JSON without the type. Error failed: it is malformed.
std::string scalar_field_text(std::string_view field);

}  // namespace hot_backup
