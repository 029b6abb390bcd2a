// Extent codec: compresses an extent if that makes it smaller. docs/internals/format.md, "Extents".
// The only place that uses zstd.
//
// Thread-safe: each thread keeps its own library context and one buffer for all of its extents.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// What is done to the extents of a backup that is written.
enum class Compression { none, zstd };

// "none" or "zstd", as options and settings have it; of any other name it is zstd.
std::string_view name_of(Compression compression);
Compression compression_of(std::string_view name);

inline constexpr std::string_view zstd_codec = "zstd";

// The bytes (1 to max_extent_size of them) compressed; valid until the next call in this thread.
// Empty when that gains less than it costs to read them again.
std::string_view compress(std::string_view content);

// Makes `content`, of `size` bytes, out of what compress() returned. False when that is not what it
// is; then `content` has no meaning. Whatever `stored` says, no more than `size` bytes are written.
bool decompress(std::string_view stored, std::uint64_t size, std::string& content);

}  // namespace hot_backup
