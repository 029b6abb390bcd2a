// Packed: an extent that has no place yet, and the bytes that are to be stored for it.
#pragma once

#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/pack.hpp"

namespace hot_backup {

struct Packed {
    Extent extent;
    std::string_view bytes;  // valid until this thread compresses again

    Packed(std::string_view content, Compression compression) : bytes(content) {
        extent.size = content.size();
        extent.digest = checksum(content);
        const auto compressed =
            compression == Compression::zstd ? compress(content) : std::string_view();
        if (!compressed.empty()) {
            bytes = compressed;
            extent.encoding = std::make_shared<const Extent::Encoding>(
                Extent::Encoding{std::string(zstd_codec), compressed.size(), checksum(compressed)});
        }
    }
    Extent store(PackWriter& packs) && {
        auto place = packs.store(bytes);
        extent.pack = std::move(place.pack);
        extent.offset = place.offset;
        return std::move(extent);
    }
};

}  // namespace hot_backup
