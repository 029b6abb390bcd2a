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

// Eight bytes as the length of a message.
std::uint64_t stored_length(const char* bytes);

// The messages of a file with this content in order, those that lie without a gap between them as
// one. Of several with one identifier only the first counts, as for RabbitMQ.
//
// Length and mark alone prove nothing: eight bytes that begin in a hole and end in the length of
// the next message are a smaller length, and one byte in 256 is a mark. So a message is only what
// has a whole term in it, and nothing behind the term.
std::vector<FilePart> stored_messages(std::string_view content);

}  // namespace hot_backup
