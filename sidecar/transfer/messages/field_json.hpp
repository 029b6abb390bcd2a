// Headers of messages as JSON, and exactly back: docs/messages.md, "Header types".
//
// AMQP 0-9-1 has more types than JSON. What each of JSON's own stands for is what clients mostly
// send; a value of another type is an object with one key, which begins with "$": {"$uint8": 7}.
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
        throw Error(error.code(), std::string("invalid \"") + name + "\": " + error.what(),
                    error.hint());
    }
}

// A string, or {"$base64": "..."} of bytes that are not UTF-8.
OrderedJson text_json(std::string_view bytes);
// Error failed: it is no text, or has more than `longest` bytes.
std::string text_of(const OrderedJson& json, std::size_t longest);

// Programs that have nothing but double for numbers, as jq, would round a large one: it is a
// string.
OrderedJson whole_number_json(std::uint64_t number);
// Error failed: it is none from 0 to `most`.
std::uint64_t whole_number_of(const OrderedJson& json, std::uint64_t most);

// A table, without its length. Error failed: it is none, or one that no client sends (nested a
// hundred times).
OrderedJson table_json(std::string_view table);
// Error failed: says what is wrong.
std::string table_bytes(const OrderedJson& json);

// An encoded value other than a table or an array: the bytes of a string or byte array, or else its
// JSON without the type. Error failed: it is malformed.
std::string scalar_field_text(std::string_view field);

}  // namespace hot_backup
