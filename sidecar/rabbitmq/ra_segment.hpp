// The header and the slots of Ra's segment files. Integers are big-endian.
//
//     "RASG" Version:16 Slots:16, then Index:64 Term:64 Offset:64 Size:32 Crc32:32 for each slot
//     (version 1: Offset:32), then the entries
#pragma once

#include "sidecar/base/big_endian.hpp"

#include <optional>

namespace hot_backup {

inline constexpr std::string_view ra_segment_magic = "RASG";
inline constexpr std::uint64_t ra_segment_header = 8;

struct RaSegmentHeader {
    std::uint64_t version = 0;
    std::uint64_t slots = 0;

    bool is_supported() const { return version == 1 || version == 2; }
};

// Nothing if `bytes` are too short or lack the magic number.
inline std::optional<RaSegmentHeader> parse_ra_segment_header(std::string_view bytes) {
    if (bytes.size() < ra_segment_header || !bytes.starts_with(ra_segment_magic)) {
        return std::nullopt;
    }
    return RaSegmentHeader{load_big_endian<2>(&bytes[4]), load_big_endian<2>(&bytes[6])};
}

struct RaSlot {
    std::uint64_t index = 0;
    std::uint64_t term = 0;
    std::uint64_t offset = 0;  // 0: the slot is unused
    std::uint64_t size = 0;
    std::uint64_t crc32 = 0;
};

constexpr std::size_t ra_slot_size(std::uint64_t segment_version) {
    return segment_version == 1 ? 28 : 32;
}

// `bytes` are exactly one slot.
inline RaSlot parse_ra_slot(std::string_view bytes) {
    const auto offset_size = bytes.size() - 24;
    return {load_big_endian<8>(bytes.data()), load_big_endian<8>(&bytes[8]),
            from_big_endian(bytes.substr(16, offset_size)),
            load_big_endian<4>(&bytes[16 + offset_size]),
            load_big_endian<4>(&bytes[20 + offset_size])};
}

}  // namespace hot_backup
