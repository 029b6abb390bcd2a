#include "sidecar/rabbitmq/queue/stream_queue.hpp"

#include "sidecar/rabbitmq/queue/stream_chunk.hpp"
#include "sidecar/rabbitmq/stream_files.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <tuple>

namespace hot_backup {
namespace {

StreamIndexRecord read_stream_index_record(DataDirectory& data, const DataFile& index,
                                           std::uint64_t chunk) {
    return StreamIndexRecord(data.read(index, place_in_stream_index(chunk), stream_index_record));
}

struct StreamSegment {
    DataFile index;
    DataFile file;
    std::uint64_t chunks = 0;
    std::uint64_t end_offset = 0;      // after its last record
    std::uint64_t first_position = 0;  // among the stream's messages
};

struct StreamReplica {
    DataDirectory* data = nullptr;
    std::vector<StreamSegment> segments = {};
    std::uint64_t epoch = 0;
    std::uint64_t end_offset = 0;
};

// Those whose index has a record. A missing segment file has the size 0.
std::vector<StreamSegment> indexed_segments(DataDirectory& data, const std::string& directory) {
    std::vector<StreamSegment> segments;
    for (const auto& [number, index] : numbered_files(data, directory, ".index")) {
        if (index.size < place_in_stream_index(1)) {
            continue;
        }
        const std::string_view header = data.read(index, 0, stream_file_header);
        if (header.starts_with("OSII") && header != stream_index_header) {
            throw UnsupportedQueue(index.path + " has an unknown format version");
        }
        const std::string path = stream_segment_of(index.path).string();
        segments.push_back({index, data.find(path).value_or(DataFile{path, 0}),
                            (index.size - stream_file_header) / stream_index_record});
    }
    return segments;
}

// Like a recovery, ends the replica at the last whole chunk that an index names.
StreamReplica recover_stream_replica(DataDirectory& data, const std::string& directory) {
    StreamReplica replica{&data, indexed_segments(data, directory)};
    auto& segments = replica.segments;
    // Retention deletes the two files of the oldest segment one after the other.
    segments.erase(segments.begin(), std::ranges::find_if(segments, [](const auto& segment) {
                       return segment.file.size > 0;
                   }));
    for (; !segments.empty(); segments.pop_back()) {
        for (StreamSegment& newest = segments.back(); newest.chunks > 0; --newest.chunks) {
            const auto last = read_stream_index_record(data, newest.index, newest.chunks - 1);
            if (const auto chunk =
                    read_stream_chunk(data, newest.file, last.place, last.first_offset)) {
                replica.epoch = last.epoch;
                replica.end_offset = last.first_offset + chunk->records;
                return replica;
            }
        }
    }
    return replica;
}

// Holds the index of one segment and the data of one chunk at a time.
class StreamQueue final : public QueueContents {
public:
    explicit StreamQueue(StreamReplica replica)
        : data_(*replica.data), segments_(std::move(replica.segments)) {
        for (std::size_t n = 0; n < segments_.size(); ++n) {
            StreamSegment& segment = segments_[n];
            if (segment.file.size == 0) {
                throw corrupt_file(segment.file, 0, "the segment is missing or empty");
            }
            segment.end_offset =
                n + 1 < segments_.size()
                    ? read_stream_index_record(data_, segments_[n + 1].index, 0).first_offset
                    : replica.end_offset;
            segment.first_position = counts_.messages;
            for_each_chunk(segment, [&](const Chunk& chunk) { count(chunk); });
        }
    }

    QueueCounts counts() const override { return counts_; }

    StoredMessage read(std::uint64_t position) override {
        const auto place = locate(position).in_stream;
        if (!records_) {
            load_chunk();
        }
        return {.bytes = records_->at(position - chunk_.first_position), .in_stream = place};
    }

    MessageLocation locate(std::uint64_t position) override {
        if (position - chunk_.first_position >= chunk_.records) {
            find_chunk_of(position);
        }
        const std::uint64_t record = position - chunk_.first_position;
        return {.in_stream = StreamPlace{chunk_.first_offset + record, chunk_.time}};
    }

private:
    struct Chunk {
        std::uint64_t first_position = 0;
        std::uint64_t first_offset = 0;
        std::uint64_t time = 0;
        std::uint32_t records = 0;
        std::uint32_t place = 0;
    };

    void count(const Chunk& chunk) {
        if (chunk.records > 0) {
            counts_.messages += chunk.records;
            counts_.first_offset = counts_.first_offset.value_or(chunk.first_offset);
            counts_.last_offset = chunk.first_offset + chunk.records - 1;
        }
    }

    // Of the chunks of messages. Each has as many records as there are offsets up to the next.
    template <typename Consume>
    void for_each_chunk(const StreamSegment& segment, Consume consume) {
        std::uint64_t position = segment.first_position;
        StreamIndexRecord next = read_stream_index_record(data_, segment.index, 0);
        for (std::uint64_t n = 0; n < segment.chunks; ++n) {
            const StreamIndexRecord record = next;
            if (n + 1 < segment.chunks) {
                next = read_stream_index_record(data_, segment.index, n + 1);
            } else {
                next.first_offset = segment.end_offset;
            }
            const std::uint64_t records = next.first_offset - record.first_offset;
            if (records > std::numeric_limits<std::uint32_t>::max()) {
                throw corrupt_file(segment.index, place_in_stream_index(n),
                                   "the offsets of the chunks are out of order");
            }
            if (record.has_messages) {
                consume(Chunk{position, record.first_offset, record.time,
                              static_cast<std::uint32_t>(records),
                              static_cast<std::uint32_t>(record.place)});
                position += records;
            }
        }
    }

    void find_chunk_of(std::uint64_t position) {
        records_.reset();
        chunk_ = {};
        const StreamSegment& segment = *std::prev(
            std::ranges::upper_bound(segments_, position, {}, &StreamSegment::first_position));
        if (indexed_ != &segment) {
            indexed_ = nullptr;
            chunks_.clear();
            chunks_.reserve(segment.chunks);
            for_each_chunk(segment, [&](const Chunk& chunk) { chunks_.push_back(chunk); });
            indexed_ = &segment;
        }
        chunk_ =
            *std::prev(std::ranges::upper_bound(chunks_, position, {}, &Chunk::first_position));
    }

    void load_chunk() {
        const StreamSegment& segment = *indexed_;
        const auto whole =
            read_stream_chunk(data_, segment.file, chunk_.place, chunk_.first_offset);
        if (!whole) {
            throw corrupt_file(segment.file, chunk_.place,
                               "a chunk has a wrong header, size or checksum");
        }
        if (whole->records != chunk_.records) {
            throw corrupt_file(segment.file, chunk_.place,
                               "the next chunk does not begin where this one ends");
        }
        records_.emplace(*whole, segment.file, chunk_.place);
    }

    DataDirectory& data_;
    std::vector<StreamSegment> segments_;
    QueueCounts counts_{.unacknowledged = 0};
    const StreamSegment* indexed_ = nullptr;
    std::vector<Chunk> chunks_;  // of indexed_
    Chunk chunk_;
    std::optional<ChunkRecords> records_;  // of chunk_
};

}  // namespace

std::unique_ptr<QueueContents> open_stream(std::span<DataDirectory* const> replicas,
                                           std::string_view name) {
    const std::string directory = std::string("stream/").append(name);
    StreamReplica best;
    for (DataDirectory* const data : replicas) {
        if (!data->has_directory(directory)) {
            continue;
        }
        StreamReplica replica = recover_stream_replica(*data, directory);
        if (best.data == nullptr ||
            std::tie(replica.epoch, replica.end_offset) > std::tie(best.epoch, best.end_offset)) {
            best = std::move(replica);
        }
    }
    if (best.data == nullptr) {
        throw UnsupportedQueue("its directory, " + directory + ", is missing");
    }
    return std::make_unique<StreamQueue>(std::move(best));
}

}  // namespace hot_backup
