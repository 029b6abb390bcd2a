// Stream chunk: checks one chunk of a segment and splits it into records.
#pragma once

#include "sidecar/rabbitmq/message/stream_chunk_data.hpp"
#include "sidecar/rabbitmq/queue/batch_codecs.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <memory>

namespace hot_backup {

struct WholeChunk {
    std::uint64_t records = 0;
    std::uint64_t entry_count = 0;
    // Valid until the next read of the DataDirectory.
    std::string_view filter;
    std::string_view entries;
};

// Nothing unless a complete chunk with this first offset and a valid checksum is at `place`.
std::optional<WholeChunk> read_stream_chunk(DataDirectory& data, const DataFile& segment,
                                            std::uint64_t place, std::uint64_t first_offset);

// The records of a chunk of messages. Holds one batch at a time in decompressed form.
class ChunkRecords {
public:
    // `segment` and `place` are for errors. Error damaged: the entries are not `chunk.records`
    // records.
    ChunkRecords(std::shared_ptr<const StreamChunkData> chunk, DataFile segment,
                 std::uint64_t place);
    ChunkRecords(const ChunkRecords&) = delete;
    ChunkRecords& operator=(const ChunkRecords&) = delete;

    // Valid until the next call. Error failed: a client has written a batch that cannot be read.
    std::string_view at(std::uint64_t record);

private:
    struct Entry {
        std::uint64_t first_record = 0;
        std::uint64_t records = 1;
        std::optional<BatchCodec> codec = {};  // none: a single record
        std::string_view bytes = {};
    };

    static std::optional<Entry> take_entry(std::string_view& rest);
    void unpack(const Entry& batch);

    DataFile segment_;
    std::uint64_t place_;
    std::shared_ptr<const StreamChunkData> chunk_;
    std::vector<Entry> entries_;
    const Entry* unpacked_ = nullptr;
    std::string batch_;
    std::vector<std::string_view> batch_records_;
};

}  // namespace hot_backup
