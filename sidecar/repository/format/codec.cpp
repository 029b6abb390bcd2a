#include "sidecar/repository/format/codec.hpp"

#include "sidecar/base/error.hpp"

#include <zstd.h>

#include <algorithm>
#include <memory>

namespace hot_backup {
namespace {

// docs/benchmarks.md, "Compression level and extent size", compares levels.
constexpr int level = 1;

// The line of a compressed extent in the manifest is longer by this, and reading it takes time.
constexpr std::size_t least_compression_gain = 128;
constexpr std::size_t least_share = 16;

struct Free {
    void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
    void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};

template <class Context>
Context& existing(const std::unique_ptr<Context, Free>& context) {
    if (!context) {
        throw Error(ErrorCode::failed, "out of memory for compression",
                    "Give the backup more memory.");
    }
    return *context;
}

}  // namespace

std::string_view name_of(Compression compression) {
    return compression == Compression::none ? "none" : "zstd";
}

Compression compression_of(std::string_view name) {
    return name == name_of(Compression::none) ? Compression::none : Compression::zstd;
}

std::string_view compress(std::string_view content) {
    const std::size_t gain = std::max(least_compression_gain, content.size() / least_share);
    if (content.size() <= gain) {
        return {};
    }
    thread_local const std::unique_ptr<ZSTD_CCtx, Free> context(ZSTD_createCCtx());
    thread_local std::string stored;
    // What does not fit is not worth it.
    const std::size_t room = content.size() - gain;
    if (stored.size() < room) {
        stored.resize(room);
    }
    const std::size_t size = ZSTD_compressCCtx(&existing(context), stored.data(), room,
                                               content.data(), content.size(), level);
    return ZSTD_isError(size) != 0 ? std::string_view() : std::string_view(stored).substr(0, size);
}

bool decompress(std::string_view stored, std::uint64_t size, std::string& content) {
    thread_local const std::unique_ptr<ZSTD_DCtx, Free> context(ZSTD_createDCtx());
    content.resize(size);
    // An error is a number, too, and larger than any size.
    return ZSTD_decompressDCtx(&existing(context), content.data(), content.size(), stored.data(),
                               stored.size()) == size;
}

}  // namespace hot_backup
