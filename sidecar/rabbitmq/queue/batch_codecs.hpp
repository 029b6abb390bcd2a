// Batch codecs: decompresses the sub-entry batches that stream protocol clients write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// As numbered in a batch's header. Clients may give 5 to 7 a meaning of their own.
enum class BatchCodec : std::uint8_t { none, gzip, snappy, lz4, zstd };

// Error failed: the codec is unknown, the input is invalid, or the output exceeds `limit` bytes.
std::string decompress_batch(BatchCodec codec, std::string_view input, std::size_t limit);

// The same for deflate data with a gzip header, a zlib header or none, as in message bodies.
std::string decompress_deflate(std::string_view input, std::size_t limit);

}  // namespace hot_backup
