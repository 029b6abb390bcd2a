// Stream file format: segments of chunks, each segment with an index, as osiris_log writes them.
// Both kinds of file begin with a header, "OSIL" or "OSII" and a version, and are named by the
// twenty-digit number of their first record.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::uint64_t stream_file_header = 8;
inline constexpr std::string_view stream_segment_header{"OSIL\0\0\0\1", stream_file_header};
inline constexpr std::string_view stream_index_header{"OSII\0\0\0\1", stream_file_header};
// `Id:64, Timestamp:64, Epoch:64, Position:32, Type:8`, for each chunk of the segment.
inline constexpr std::uint64_t stream_index_record = 29;

// The indexes of the stream in this directory, in the order of their records.
std::vector<Path> stream_indexes(const Path& directory);
std::vector<Path> stream_segments(const Path& directory);
Path stream_segment_of(Path index);

}  // namespace hot_backup
