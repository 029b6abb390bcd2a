// Stream file format: segments of chunks, each segment with an index, as osiris_log writes them.
// Both kinds of file begin with a header, "OSIL" or "OSII" and a version, and are named by the
// twenty-digit number of their first record.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::uint64_t stream_file_header = 8;
inline constexpr std::string_view stream_segment_header{"OSIL\0\0\0\1", stream_file_header};
inline constexpr std::string_view stream_index_header{"OSII\0\0\0\1", stream_file_header};
inline constexpr std::uint64_t stream_index_record = 29;

enum class StreamChunkType : char { messages, tracking, snapshot };

// An index has one for each chunk of its segment.
struct StreamIndexRecord {
    // `bytes` has stream_index_record bytes.
    explicit StreamIndexRecord(std::string_view bytes);

    std::uint64_t first_offset;
    std::uint64_t time;  // in milliseconds since 1970
    std::uint64_t epoch;
    std::uint64_t place;  // in the segment
    bool has_messages;    // other chunks track consumers, and also use up an offset
    bool is_snapshot;     // of all tracking, at the beginning of a segment
    StreamChunkType type;
};

inline std::uint64_t place_in_stream_index(std::uint64_t chunk) {
    return stream_file_header + chunk * stream_index_record;
}

// The header of a chunk in a segment. A filter, the data and a trailer follow, in this order.
struct StreamChunkHeader {
    static constexpr std::size_t size = 48;
    static constexpr char first_byte = '\x50';  // the magic, and version 0

    explicit StreamChunkHeader(std::span<const char, size> bytes);

    // From the beginning of the header.
    std::uint64_t data_offset() const { return size + filter_size; }
    std::uint64_t chunk_size() const { return data_offset() + data_size + trailer_size; }

    // The header, and the index record of the chunk at `place`.
    std::string bytes() const;
    std::string index_record(std::uint64_t place) const;

    bool has_magic;
    bool has_messages;  // other chunks track the offsets of consumers
    StreamChunkType type;
    std::uint64_t entries;
    std::uint64_t records;
    std::uint64_t time;
    std::uint64_t epoch;
    std::uint64_t first_offset;  // the ID of the chunk
    std::uint64_t checksum;      // CRC-32 of the data alone
    std::uint64_t data_size;
    std::uint64_t trailer_size;
    std::uint64_t filter_size;
};

// The header of an entry in the data of a chunk: one record, or a batch of them.
struct StreamEntryHeader {
    static constexpr std::size_t longest = 11;

    std::size_t size = 0;
    std::uint64_t data_size = 0;  // follows the header
    std::uint64_t records = 1;
    std::optional<unsigned> codec = {};  // of a batch; 0: it is not compressed
};
// Nothing if `bytes` ends within the header.
std::optional<StreamEntryHeader> parse_stream_entry_header(std::string_view bytes);

// The indexes of the stream in this directory, in the order of their records.
std::vector<Path> stream_indexes(const Path& directory);
std::vector<Path> stream_segments(const Path& directory);
Path stream_segment_of(Path index);

}  // namespace hot_backup
