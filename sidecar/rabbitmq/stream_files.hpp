// Stream file format: segments of chunks, each segment with an index, as osiris_log writes them.
// Both kinds of file begin with a header, "OSIL" or "OSII" and a version, and are named by the
// twenty-digit number of their first record.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::uint64_t stream_file_header = 8;
inline constexpr std::string_view stream_segment_header{"OSIL\0\0\0\1", stream_file_header};
inline constexpr std::string_view stream_index_header{"OSII\0\0\0\1", stream_file_header};
// `Id:64, Timestamp:64, Epoch:64, Position:32, Type:8`, for each chunk of the segment.
inline constexpr std::uint64_t stream_index_record = 29;

// The header of a chunk in a segment. A filter, the data and a trailer follow, in this order.
struct StreamChunkHeader {
    static constexpr std::size_t size = 48;

    explicit StreamChunkHeader(std::span<const char, size> bytes);

    bool has_magic;
    bool has_messages;  // other chunks track the offsets of consumers
    std::uint64_t entries;
    std::uint64_t records;
    std::uint64_t first_offset;  // the ID of the chunk
    std::uint64_t data_size;
    std::uint64_t trailer_size;
    std::uint64_t filter_size;
};

// The indexes of the stream in this directory, in the order of their records.
std::vector<Path> stream_indexes(const Path& directory);
std::vector<Path> stream_segments(const Path& directory);
Path stream_segment_of(Path index);

}  // namespace hot_backup
