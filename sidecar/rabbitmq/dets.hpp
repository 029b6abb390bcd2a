// Dets sets of format version 9, which hold Ra's tables and MQTT's retained messages. Objects are
// external terms, returned as views into `file`.
#pragma once

#include "erlang_port/term.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Read bytes or a 32-bit integer from a Dets or ETS file. Both throw Error if out of range.
std::string_view table_bytes(std::string_view file, std::uint64_t offset, std::uint64_t size);
std::uint64_t table_word(std::string_view file, std::uint64_t offset);

// The state and the object count, as recorded in the file header.
enum class DetsState { invalid, unclosed, closed };
DetsState dets_state(std::string_view file);
std::uint64_t dets_object_count(std::string_view file);

// Follows the hash index of a closed set. Throws Error if the file is invalid.
std::vector<std::string_view> objects_of_dets_set(std::string_view file);
// Accepts any bytes, and skips corrupt blocks.
std::vector<std::string_view> scan_dets_objects(std::string_view file);

// A file without an index, which Erlang rebuilds when it opens the table.
std::string unclosed_dets_set(const std::vector<erlang::Term>& rows);

}  // namespace hot_backup
