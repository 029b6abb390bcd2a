// Message store format: locates the messages in an .rdq file of RabbitMQ's classic message store.
//
// A message is its length (64 bits, counting what follows except the marker), a 16-byte identifier,
// an Erlang term, and the marker byte 255. From 3.13.0 on there are gaps between messages:
// compaction moves them within the file and leaves zeros, copies and fragments of others.
#pragma once

#include "sidecar/storage/file_parts.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace hot_backup {

// Whether `bytes` are exactly one term in the external format.
bool is_whole_term(std::string_view bytes);

// Decodes the eight-byte length field of a message.
std::uint64_t stored_length(const char* bytes);

// Returns the byte ranges of a file's messages in order, merging adjacent ones. As in RabbitMQ,
// only the first of several messages with the same identifier counts.
//
// A length and a marker alone prove nothing: eight bytes that begin in a hole and end in the next
// message's length field decode as a smaller length, and one byte in 256 equals the marker. So a
// message must contain exactly one complete term.
std::vector<FilePart> stored_messages(std::string_view content);

}  // namespace hot_backup
