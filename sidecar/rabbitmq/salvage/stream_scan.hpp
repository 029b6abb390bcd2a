// Stream scan: finds the intact chunks of one segment, with the help of its index where that is
// intact.
//
// A chunk's checksum covers only its data. The rest of its header is checked against that data, the
// chunk before it and the index.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/rabbitmq/stream_files.hpp"

#include <limits>

namespace hot_backup {

struct ScannedChunk {
    std::uint64_t place = 0;
    StreamChunkHeader header;  // corrected
    std::uint64_t end = 0;     // in the damaged file
    bool bad_header = false;
    bool bad_trailer = false;  // if set, `header` describes no trailer

    std::uint64_t end_offset() const { return header.first_offset + header.records; }
};

// The most offsets that a chunk can span, and the largest gap assumed within a segment.
inline constexpr std::uint64_t most_chunk_records = std::numeric_limits<std::uint32_t>::max();

class SegmentScan {
public:
    // A missing file has size 0. The segment covers the offsets [first_offset, limit).
    SegmentScan(DataDirectory& data, DataFile segment, const DataFile& index,
                std::uint64_t first_offset, std::uint64_t limit);

    // Returns the next intact chunk, skipping corrupt bytes.
    std::optional<ScannedChunk> next();

    // Returns consecutive index records, starting at the chunk with file position `place` and
    // offset `first_offset`, and ending before file position `end`.
    std::span<const StreamIndexRecord> records_from(std::uint64_t place, std::uint64_t first_offset,
                                                    std::uint64_t end) const;
    const StreamIndexRecord* record_at(std::uint64_t place) const;
    // Nothing if the header is truncated, or does not belong to a chunk with this offset.
    std::optional<StreamChunkHeader> header_at(std::uint64_t place, std::uint64_t first_offset);

private:
    struct EntryWalk {
        std::uint64_t entries = 0;
        std::uint64_t records = 0;
        std::uint64_t end = 0;
    };

    std::optional<StreamChunkHeader> any_header_at(std::uint64_t place);
    EntryWalk walk_entries(std::uint64_t begin, std::uint64_t end, std::uint64_t most);
    std::optional<ScannedChunk> intact_chunk_at(std::uint64_t place);
    std::optional<ScannedChunk> expected_chunk();
    std::optional<ScannedChunk> chunk_behind_damage();
    std::optional<ScannedChunk> search(std::uint64_t begin, std::uint64_t end);
    bool may_follow(std::uint64_t first_offset) const;
    void correct_header(ScannedChunk& chunk);
    StreamChunkType type_of(const ScannedChunk& chunk, const StreamIndexRecord* record);
    void check_trailer(ScannedChunk& chunk);
    void spend(std::uint64_t bytes) { budget_ -= std::min(budget_, bytes); }

    DataDirectory& data_;
    DataFile segment_;
    std::vector<StreamIndexRecord> records_;  // ordered by place
    std::uint64_t limit_;
    std::uint64_t
        budget_;  // bytes that failed attempts may still read, which keeps the time linear
    std::uint64_t place_ = stream_file_header;
    std::uint64_t offset_;
    std::optional<StreamChunkHeader> previous_;
};

}  // namespace hot_backup
