#include "sidecar/rabbitmq/queue/stream_queue.hpp"

#include "sidecar/rabbitmq/queue/known_files.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "sidecar/rabbitmq/queue/stream_chunk.hpp"
#include "sidecar/rabbitmq/stream_files.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <tuple>
#include <utility>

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

struct SegmentSummary {
    std::uint64_t index_size = 0;
    std::uint64_t file_size = 0;
    std::uint64_t end_offset = 0;
    std::uint64_t messages = 0;
    std::uint64_t first_offset = 0;  // of those
    std::uint64_t last_offset = 0;

    std::uint64_t end() const { return index_size; }
    auto bounds() const { return std::tuple(index_size, file_size, end_offset); }
};

struct SegmentScan {
    std::vector<SegmentSummary> records;  // at most one
};

struct StreamReplica {
    DataDirectory* data = nullptr;
    std::vector<StreamSegment> segments = {};
    std::uint64_t epoch = 0;
    std::uint64_t end_offset = 0;
};

// Returns the segments whose index has a record. A missing segment file has size 0.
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
    require_known_files(data, directory, DirectoryKind::stream);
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
            const SegmentSummary summary = summarize(segment);
            if (summary.messages > 0) {
                counts_.messages += summary.messages;
                counts_.stored_bytes += segment.file.size;
                counts_.first_offset = counts_.first_offset.value_or(summary.first_offset);
                counts_.last_offset = summary.last_offset;
            }
        }
        counts_.end_offset = replica.end_offset;
    }

    QueueCounts counts() const override { return counts_; }

    StoredMessage read(std::uint64_t position) override {
        if (position - chunk_.first_position >= chunk_.records) {
            records_.reset();
            chunk_ = chunk_of(position);
        }
        if (!records_) {
            load_chunk();
        }
        const std::uint64_t record = position - chunk_.first_position;
        return {.bytes = records_->at(record),
                .in_stream = StreamPlace{chunk_.first_offset + record, chunk_.time, chunk_data_}};
    }

    MessageLocation locate(std::uint64_t position) override {
        if (position - located_.first_position >= located_.records) {
            located_ = chunk_of(position);
        }
        const std::uint64_t record = position - located_.first_position;
        return {.in_stream = StreamPlace{located_.first_offset + record, located_.time}};
    }

    // The newest segment begins with a snapshot, unless nothing was tracked before it.
    StreamTracking tracking(std::uint64_t from_offset) override {
        StreamTracking tracking;
        if (segments_.empty()) {
            return tracking;
        }
        const StreamSegment& segment = segments_.back();
        std::vector<StreamIndexRecord> index;
        for (std::uint64_t n = 0; n < segment.chunks; ++n) {
            index.push_back(read_stream_index_record(data_, segment.index, n));
        }
        std::erase_if(index, [&](const auto& record) { return record.first_offset < from_offset; });
        for (const StreamIndexRecord& record : index) {
            const auto entries = tracking_entries(segment.file, record);
            if (!entries || !tracking.apply(*entries, record.is_snapshot)) {
                throw corrupt_file(segment.file, record.place, "a chunk has malformed tracking");
            }
        }
        return tracking;
    }

private:
    struct Chunk {
        std::uint64_t first_position = 0;
        std::uint64_t first_offset = 0;
        std::uint64_t time = 0;
        std::uint32_t records = 0;
        std::uint32_t place = 0;
    };

    // The index of a full segment is read once for successive backups.
    SegmentSummary summarize(const StreamSegment& segment) {
        ScanCache* const cache = &segment == &segments_.back() ? nullptr : data_.scan_cache();
        auto* const known =
            cache ? &cache->resume<SegmentScan>(data_, segment.index).records : nullptr;
        SegmentSummary summary{segment.index.size, segment.file.size, segment.end_offset};
        if (known && !known->empty() && known->front().bounds() == summary.bounds()) {
            return known->front();
        }
        for_each_chunk(segment, [&](const Chunk& chunk) {
            if (chunk.records > 0) {
                if (summary.messages == 0) {
                    summary.first_offset = chunk.first_offset;
                }
                summary.messages += chunk.records;
                summary.last_offset = chunk.first_offset + chunk.records - 1;
            }
        });
        if (known) {
            *known = {summary};
        }
        return summary;
    }

    // The trailer of a chunk of messages, unless the file ends in it; the record of any other.
    std::optional<std::string_view> tracking_entries(const DataFile& file,
                                                     const StreamIndexRecord& record) {
        constexpr std::size_t header_size = StreamChunkHeader::size;
        if (!record.has_messages) {
            const auto whole = read_stream_chunk(data_, file, record.place, record.first_offset);
            return whole && whole->entries.size() >= 4 ? std::optional(whole->entries.substr(4))
                                                       : std::nullopt;
        }
        if (record.place + header_size > file.size) {
            return std::nullopt;
        }
        const StreamChunkHeader header(std::span<const char, header_size>(
            data_.read(file, record.place, header_size).data(), header_size));
        const auto start = record.place + header.data_offset() + header.data_size;
        return header.trailer_size == 0 || start + header.trailer_size > file.size
                   ? std::string_view()
                   : data_.read(file, start, header.trailer_size);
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

    const StreamSegment& segment_of(std::uint64_t position) const {
        return *std::prev(
            std::ranges::upper_bound(segments_, position, {}, &StreamSegment::first_position));
    }

    const Chunk& chunk_of(std::uint64_t position) {
        const StreamSegment& segment = segment_of(position);
        if (indexed_ != &segment) {
            indexed_ = nullptr;
            chunks_.clear();
            chunks_.reserve(segment.chunks);
            for_each_chunk(segment, [&](const Chunk& chunk) { chunks_.push_back(chunk); });
            indexed_ = &segment;
        }
        return *std::prev(std::ranges::upper_bound(chunks_, position, {}, &Chunk::first_position));
    }

    void load_chunk() {
        const StreamSegment& segment = segment_of(chunk_.first_position);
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
        const bool is_newest = &segment == &segments_.back();
        chunk_data_ = std::make_shared<const StreamChunkData>(StreamChunkData{
            .first_offset = chunk_.first_offset,
            .first_position = chunk_.first_position,
            .records = chunk_.records,
            .entry_count = whole->entry_count,
            .entries = std::string(whole->entries),
            .filter = std::string(whole->filter),
            .joinable = is_newest && chunk_.first_position + chunk_.records < counts_.messages});
        records_.emplace(chunk_data_, segment.file, chunk_.place);
    }

    DataDirectory& data_;
    std::vector<StreamSegment> segments_;
    QueueCounts counts_{.unacknowledged = 0};
    const StreamSegment* indexed_ = nullptr;
    std::vector<Chunk> chunks_;  // of indexed_
    Chunk located_;  // separate, since a search reads ahead of the message that it locates
    Chunk chunk_;
    std::shared_ptr<const StreamChunkData> chunk_data_;  // of chunk_
    std::optional<ChunkRecords> records_;                // of chunk_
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
