#include "sidecar/rabbitmq/queue/batch_codecs.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <lz4frame.h>
#include <snappy-c.h>
#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include <array>
#include <memory>
#include <new>
#include <span>

namespace hot_backup {
namespace {

void require_valid_batch(bool is_valid) {
    if (!is_valid) {
        throw Error(ErrorCode::failed, "its compressed data is invalid");
    }
}

void require_batch_within(std::size_t size, std::size_t limit) {
    if (size > limit) {
        throw Error(ErrorCode::failed,
                    "it decompresses to more than " + std::to_string(limit) + " bytes");
    }
}

struct CodecProgress {
    std::size_t consumed;
    std::size_t produced;
    bool ends_frame;
};

// Calls `step(input, buffer)` until the input ends with the end of a frame.
template <typename Step>
std::string decompress_frames(std::string_view input, std::size_t limit, Step step) {
    std::string output;
    std::array<char, 16384> buffer{};
    for (;;) {
        const CodecProgress progress = step(input, std::span<char>(buffer));
        require_batch_within(output.size() + progress.produced, limit);
        output.append(buffer.data(), progress.produced);
        input.remove_prefix(progress.consumed);
        if (progress.ends_frame && input.empty()) {
            return output;
        }
        require_valid_batch(progress.consumed + progress.produced > 0);
    }
}

// The values are zlib's windowBits.
enum class DeflateHeader { none = -MAX_WBITS, zlib = MAX_WBITS, gzip = MAX_WBITS + 16 };

std::string inflate_frames(DeflateHeader header, std::string_view input, std::size_t limit) {
    z_stream stream{};
    if (inflateInit2_(&stream, static_cast<int>(header), ZLIB_VERSION, sizeof stream) != Z_OK) {
        throw std::bad_alloc();
    }
    const std::unique_ptr<z_stream, decltype(&inflateEnd)> cleanup(&stream, inflateEnd);
    return decompress_frames(input, limit, [&](std::string_view rest, std::span<char> buffer) {
        stream.next_in = reinterpret_cast<const Bytef*>(rest.data());
        stream.avail_in = static_cast<uInt>(rest.size());
        stream.next_out = reinterpret_cast<Bytef*>(buffer.data());
        stream.avail_out = static_cast<uInt>(buffer.size());
        const int result = inflate(&stream, Z_NO_FLUSH);
        require_valid_batch(result == Z_OK ||
                            (result == Z_STREAM_END && inflateReset(&stream) == Z_OK));
        return CodecProgress{rest.size() - stream.avail_in, buffer.size() - stream.avail_out,
                             result == Z_STREAM_END};
    });
}

std::string decompress_lz4(std::string_view input, std::size_t limit) {
    LZ4F_dctx* context = nullptr;
    if (LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)) != 0) {
        throw std::bad_alloc();
    }
    const std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> cleanup(
        context, LZ4F_freeDecompressionContext);
    return decompress_frames(input, limit, [&](std::string_view rest, std::span<char> buffer) {
        std::size_t consumed = rest.size();
        std::size_t produced = buffer.size();
        const std::size_t result =
            LZ4F_decompress(context, buffer.data(), &produced, rest.data(), &consumed, nullptr);
        require_valid_batch(LZ4F_isError(result) == 0);
        return CodecProgress{consumed, produced, result == 0};
    });
}

std::string decompress_zstd(std::string_view input, std::size_t limit) {
    const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                       ZSTD_freeDCtx);
    if (!context) {
        throw std::bad_alloc();
    }
    return decompress_frames(input, limit, [&](std::string_view rest, std::span<char> buffer) {
        ZSTD_inBuffer from{rest.data(), rest.size(), 0};
        ZSTD_outBuffer to{buffer.data(), buffer.size(), 0};
        const std::size_t result = ZSTD_decompressStream(context.get(), &to, &from);
        require_valid_batch(ZSTD_isError(result) == 0);
        return CodecProgress{from.pos, to.pos, result == 0};
    });
}

void append_snappy_block(std::string& output, std::string_view block, std::size_t limit) {
    std::size_t size = 0;
    require_valid_batch(snappy_validate_compressed_buffer(block.data(), block.size()) ==
                            SNAPPY_OK &&
                        snappy_uncompressed_length(block.data(), block.size(), &size) == SNAPPY_OK);
    const std::size_t start = output.size();
    require_batch_within(start + size, limit);
    output.resize(start + size);
    require_valid_batch(snappy_uncompress(block.data(), block.size(), &output[start], &size) ==
                        SNAPPY_OK);
}

// The library knows only raw blocks. Most clients use the framing format, which is a sequence of
// `Type:8 Size:24/little Data`. Its checksums are skipped: that of the stream's chunk covers them.
std::string decompress_snappy(std::string_view input, std::size_t limit) {
    constexpr std::string_view identifier{"\xFF\x06\0\0sNaPpY", 10};
    constexpr std::size_t header_size = 4;
    constexpr std::size_t checksum_size = 4;
    enum : std::uint8_t { compressed = 0, uncompressed = 1, first_skippable = 0x80 };
    std::string output;
    if (!input.starts_with(identifier)) {
        append_snappy_block(output, input, limit);
        return output;
    }
    while (!input.empty()) {
        require_valid_batch(input.size() >= header_size);
        const auto type = static_cast<std::uint8_t>(input[0]);
        const std::size_t size = from_big_endian(std::string{input[3], input[2], input[1]});
        require_valid_batch(size <= input.size() - header_size);
        if (type < first_skippable) {
            require_valid_batch(type <= uncompressed && size >= checksum_size);
            const auto block = input.substr(header_size + checksum_size, size - checksum_size);
            if (type == compressed) {
                append_snappy_block(output, block, limit);
            } else {
                require_batch_within(output.size() + block.size(), limit);
                output += block;
            }
        }
        input.remove_prefix(header_size + size);
    }
    return output;
}

}  // namespace

std::string decompress_batch(BatchCodec codec, std::string_view input, std::size_t limit) {
    switch (codec) {
        case BatchCodec::none:
            require_batch_within(input.size(), limit);
            return std::string(input);
        case BatchCodec::gzip:
            return inflate_frames(DeflateHeader::gzip, input, limit);
        case BatchCodec::snappy:
            return decompress_snappy(input, limit);
        case BatchCodec::lz4:
            return decompress_lz4(input, limit);
        case BatchCodec::zstd:
            return decompress_zstd(input, limit);
    }
    throw Error(ErrorCode::failed,
                "it has the user-defined codec " + std::to_string(static_cast<int>(codec)));
}

std::string decompress_deflate(std::string_view input, std::size_t limit) {
    if (input.starts_with("\x1F\x8B")) {
        return inflate_frames(DeflateHeader::gzip, input, limit);
    }
    // RFC 1950, section 2.2.
    const bool is_zlib = input.size() >= 2 && (input[0] & 0x0F) == Z_DEFLATED &&
                         from_big_endian(input.substr(0, 2)) % 31 == 0;
    return inflate_frames(is_zlib ? DeflateHeader::zlib : DeflateHeader::none, input, limit);
}

}  // namespace hot_backup
