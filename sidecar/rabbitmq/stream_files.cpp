#include "sidecar/rabbitmq/stream_files.hpp"

#include "sidecar/base/big_endian.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<Path> files_of(const Path& directory, const char* extension) {
    std::vector<Path> found;
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
        if (entry.path().extension() == extension) {
            found.push_back(entry.path());
        }
    }
    std::ranges::sort(found);
    return found;
}

}  // namespace

// `Id:64, Timestamp:64, Epoch:64, Position:32, Type:8`.
StreamIndexRecord::StreamIndexRecord(std::string_view bytes)
    : first_offset(load_big_endian<8>(bytes.data())),
      time(load_big_endian<8>(&bytes[8])),
      epoch(load_big_endian<8>(&bytes[16])),
      place(load_big_endian<4>(&bytes[24])),
      has_messages(bytes[28] == 0),
      is_snapshot(bytes[28] == 2),
      type(static_cast<StreamChunkType>(bytes[28])) {}

// `Magic:4, Version:4, Type:8, Entries:16, Records:32, Timestamp:64, Epoch:64, Id:64, Crc:32,
// DataSize:32, TrailerSize:32, FilterSize:8, _:24`, where Magic is 5 and Type is 0 for messages.
StreamChunkHeader::StreamChunkHeader(std::span<const char, size> bytes)
    : has_magic(load_big_endian<1>(&bytes[0]) >> 4U == 5),
      has_messages(bytes[1] == 0),
      type(static_cast<StreamChunkType>(bytes[1])),
      entries(load_big_endian<2>(&bytes[2])),
      records(load_big_endian<4>(&bytes[4])),
      time(load_big_endian<8>(&bytes[8])),
      epoch(load_big_endian<8>(&bytes[16])),
      first_offset(load_big_endian<8>(&bytes[24])),
      checksum(load_big_endian<4>(&bytes[32])),
      data_size(load_big_endian<4>(&bytes[36])),
      trailer_size(load_big_endian<4>(&bytes[40])),
      filter_size(load_big_endian<1>(&bytes[44])) {}

std::string StreamChunkHeader::bytes() const {
    return std::string{first_byte, static_cast<char>(type)} + to_big_endian(entries, 2) +
           to_big_endian(records, 4) + to_big_endian(time, 8) + to_big_endian(epoch, 8) +
           to_big_endian(first_offset, 8) + to_big_endian(checksum, 4) +
           to_big_endian(data_size, 4) + to_big_endian(trailer_size, 4) +
           to_big_endian(filter_size, 1) + to_big_endian(0, 3);
}

std::string StreamChunkHeader::index_record(std::uint64_t place) const {
    return to_big_endian(first_offset, 8) + to_big_endian(time, 8) + to_big_endian(epoch, 8) +
           to_big_endian(place, 4) + static_cast<char>(type);
}

// `0:1, Size:31`, or `1:1, Codec:3, 0:4, Records:16, PlainSize:32, Size:32`.
std::optional<StreamEntryHeader> parse_stream_entry_header(std::string_view bytes) {
    const auto type = static_cast<unsigned>(from_big_endian(bytes.substr(0, 1)));
    const bool is_batch = type >= 0x80;
    StreamEntryHeader header{.size = is_batch ? StreamEntryHeader::longest : 4};
    if (bytes.size() < header.size) {
        return std::nullopt;
    }
    header.data_size = load_big_endian<4>(&bytes[header.size - 4]);
    if (is_batch) {
        header.codec = type >> 4U & 7U;
        header.records = load_big_endian<2>(&bytes[1]);
    }
    return header;
}

std::vector<Path> stream_indexes(const Path& directory) {
    return files_of(directory, ".index");
}

std::vector<Path> stream_segments(const Path& directory) {
    return files_of(directory, ".segment");
}

Path stream_segment_of(Path index) {
    return index.replace_extension(".segment");
}

}  // namespace hot_backup
