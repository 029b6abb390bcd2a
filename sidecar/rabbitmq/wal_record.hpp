// Records of Ra's write-ahead log. Integers are big-endian.
//
//     "RAWA" 1:8, then Truncate:1 Known:1 Writer:22 [Length:16 Uid]
//                      Adler32:32 Size:32 Index:64 Term:64 Entry
//
// The UID is present if Known is 0. Records are appended and never modified.
#pragma once

#include "sidecar/base/big_endian.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace hot_backup {

inline constexpr std::string_view wal_magic = "RAWA\1";

// Offsets are those in the file.
struct WalRecord {
    std::uint64_t writer = 0;
    std::optional<std::uint64_t> uid_size = {};  // none: an earlier record has named the writer
    std::uint64_t uid_offset = 0;
    std::uint32_t adler32 = 0;  // of [checked_offset, end); 0: none
    std::uint64_t index = 0;
    std::uint64_t term = 0;
    std::uint64_t checked_offset = 0;
    std::uint64_t entry_offset = 0;
    std::uint64_t end = 0;  // may be beyond the end of the file
};

// Parses the header at `offset`; nothing at zeros or the end of the file. `read(offset, size)`
// returns a view that is shorter only where the file ends.
template <typename Read>
std::optional<WalRecord> read_wal_record(const Read& read, std::uint64_t offset) {
    constexpr std::uint64_t known_writer = 0x400000;
    constexpr std::uint64_t header_size = 24;
    const std::string_view start = read(offset, 5);
    if (start.size() < 5) {
        return std::nullopt;
    }
    const std::uint64_t head = load_big_endian<3>(start.data());
    WalRecord record{.writer = head % known_writer};
    offset += 3;
    if ((head & known_writer) == 0) {
        record.uid_size = load_big_endian<2>(&start[3]);
        record.uid_offset = offset + 2;
        offset = record.uid_offset + *record.uid_size;
    }
    const std::string_view header = read(offset, header_size);
    const std::uint64_t size = header.size() < header_size ? 0 : load_big_endian<4>(&header[4]);
    if (size == 0) {
        return std::nullopt;
    }
    record.adler32 = static_cast<std::uint32_t>(load_big_endian<4>(header.data()));
    record.index = load_big_endian<8>(&header[8]);
    record.term = load_big_endian<8>(&header[16]);
    record.checked_offset = offset + 8;
    record.entry_offset = offset + header_size;
    record.end = record.entry_offset + size;
    return record;
}

}  // namespace hot_backup
