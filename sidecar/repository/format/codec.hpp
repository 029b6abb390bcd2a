// Extent codec: compresses an extent if that makes it smaller. docs/internals/format.md, "Extents".
// The only place that uses zstd.
//
// Thread-safe: each thread keeps its own library context and one buffer for all of its extents.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// The compression applied to the extents of a new backup.
enum class Compression { none, zstd };

// Convert to and from "none" and "zstd", as in options and settings. Other names mean zstd.
std::string_view name_of(Compression compression);
Compression compression_of(std::string_view name);

inline constexpr std::string_view zstd_codec = "zstd";

// Compresses 1 to max_extent_size bytes. The result is valid until the next call in this thread,
// and empty if the saving does not justify the cost of reading it back.
std::string_view compress(std::string_view content);

// Decompresses the output of compress() into `size` bytes of `content`. Returns false for invalid
// input, leaving `content` unspecified. Never writes more than `size` bytes.
bool decompress(std::string_view stored, std::uint64_t size, std::string& content);

}  // namespace hot_backup
