#include "sidecar/rabbitmq/salvage/stream_scan.hpp"

#include "sidecar/rabbitmq/queue/stream_tracking.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t chunk_search_step = std::uint64_t{1} << 16U;
constexpr std::uint64_t least_scan_budget = std::uint64_t{16} << 20U;

std::uint64_t nearer_to(std::uint64_t reference, std::uint64_t first, std::uint64_t second) {
    const auto distance = [&](std::uint64_t value) {
        return std::max(value, reference) - std::min(value, reference);
    };
    return distance(second) < distance(first) ? second : first;
}

}  // namespace

SegmentScan::SegmentScan(DataDirectory& data, DataFile segment, const DataFile& index,
                         std::uint64_t first_offset, std::uint64_t limit)
    : data_(data),
      segment_(std::move(segment)),
      limit_(limit),
      budget_(least_scan_budget + 8 * segment_.size),
      offset_(first_offset) {
    for (std::uint64_t n = 0; place_in_stream_index(n + 1) <= index.size; ++n) {
        const StreamIndexRecord record(
            data_.read(index, place_in_stream_index(n), stream_index_record));
        if (record.place >= stream_file_header) {
            records_.push_back(record);
        }
    }
    std::ranges::stable_sort(records_, {}, &StreamIndexRecord::place);
}

std::optional<ScannedChunk> SegmentScan::next() {
    auto chunk = expected_chunk();
    if (!chunk) {
        chunk = chunk_behind_damage();
    }
    if (chunk) {
        correct_header(*chunk);
        check_trailer(*chunk);
        place_ = chunk->end;
        offset_ = chunk->end_offset();
        previous_ = chunk->header;
    }
    return chunk;
}

std::span<const StreamIndexRecord> SegmentScan::records_from(std::uint64_t place,
                                                             std::uint64_t first_offset,
                                                             std::uint64_t end) const {
    const StreamIndexRecord* const first = record_at(place);
    if (first == nullptr || first->first_offset != first_offset || place >= end) {
        return {};
    }
    const StreamIndexRecord* last = first;
    while (last != &records_.back() && last[1].place < end &&
           last[1].first_offset > last->first_offset && last[1].first_offset < limit_ &&
           last[1].first_offset - first_offset < most_chunk_records) {
        ++last;
    }
    return {first, last + 1};
}

const StreamIndexRecord* SegmentScan::record_at(std::uint64_t place) const {
    const auto found = std::ranges::lower_bound(records_, place, {}, &StreamIndexRecord::place);
    return found != records_.end() && found->place == place ? &*found : nullptr;
}

std::optional<StreamChunkHeader> SegmentScan::header_at(std::uint64_t place,
                                                        std::uint64_t first_offset) {
    const auto header = any_header_at(place);
    return header && header->has_magic && header->first_offset == first_offset ? header
                                                                               : std::nullopt;
}

std::optional<StreamChunkHeader> SegmentScan::any_header_at(std::uint64_t place) {
    constexpr std::size_t size = StreamChunkHeader::size;
    if (place + size > segment_.size) {
        return std::nullopt;
    }
    return StreamChunkHeader(
        std::span<const char, size>(data_.read(segment_, place, size).data(), size));
}

// The last entry may reach beyond `end`.
SegmentScan::EntryWalk SegmentScan::walk_entries(std::uint64_t begin, std::uint64_t end,
                                                 std::uint64_t most) {
    EntryWalk walk{.end = begin};
    for (; walk.entries < most && walk.end < end; ++walk.entries) {
        const auto entry =
            parse_stream_entry_header(data_.read(segment_, walk.end, StreamEntryHeader::longest));
        walk.records += entry ? entry->records : 0;
        walk.end += entry ? entry->size + entry->data_size : StreamEntryHeader::longest;
    }
    return walk;
}

// The result has the entry and record counts found in the chunk's data.
std::optional<ScannedChunk> SegmentScan::intact_chunk_at(std::uint64_t place) {
    auto header = any_header_at(place);
    if (!header || header->data_size == 0) {
        return std::nullopt;
    }
    const std::uint64_t begin = place + header->data_offset();
    const std::uint64_t end = begin + header->data_size;
    if (end > segment_.size || budget_ == 0) {
        return std::nullopt;
    }
    if (crc32_of(data_.read(segment_, begin, header->data_size)) == header->checksum) {
        const auto walk = walk_entries(begin, end, header->data_size);
        if (walk.end == end && walk.records <= most_chunk_records) {
            header->entries = walk.entries;
            // An empty tracking chunk is from an earlier salvage, and spans the lost offsets.
            const bool is_filler = header->type == StreamChunkType::tracking && end == begin + 4;
            header->records = is_filler ? header->records : walk.records;
            return ScannedChunk{.place = place, .header = *header};
        }
    }
    spend(header->data_size);
    return std::nullopt;
}

// The chunk that begins where the previous one ends. Its index record or its successor can outvote
// a wrong offset in its header.
std::optional<ScannedChunk> SegmentScan::expected_chunk() {
    auto chunk = intact_chunk_at(place_);
    if (!chunk || chunk->header.first_offset == offset_) {
        return chunk;
    }
    const StreamIndexRecord* const record = record_at(place_);
    if ((record != nullptr && record->first_offset == offset_) ||
        header_at(place_ + chunk->header.chunk_size(), offset_ + chunk->header.records)) {
        chunk->header.first_offset = offset_;
        return chunk;
    }
    spend(chunk->header.data_size);
    return std::nullopt;
}

// A message may imitate a chunk, so bytes are searched only where neither the index nor the
// damaged chunk itself tells where the next one begins.
std::optional<ScannedChunk> SegmentScan::chunk_behind_damage() {
    std::optional<ScannedChunk> indexed;
    for (auto record = std::ranges::lower_bound(records_, place_, {}, &StreamIndexRecord::place);
         record != records_.end() && !indexed; ++record) {
        if (may_follow(record->first_offset) && header_at(record->place, record->first_offset)) {
            indexed = intact_chunk_at(record->place);
        }
        spend(stream_index_record);
    }
    const std::uint64_t end = indexed ? indexed->place : segment_.size;
    std::uint64_t place = place_;
    std::uint64_t offset = offset_;
    if (const auto listed = records_from(place_, offset_, end); !listed.empty()) {
        // All but the last of them are known to be damaged from beginning to end.
        place = listed.back().place;
        offset = listed.back().first_offset;
    }
    while (const auto damaged = place < end ? header_at(place, offset) : std::nullopt) {
        const std::uint64_t behind = place + damaged->chunk_size();
        const std::uint64_t next_offset = offset + damaged->records;
        const auto walk =
            walk_entries(place + damaged->data_offset(), segment_.size, damaged->entries);
        spend(walk.entries * StreamEntryHeader::longest);
        const bool is_torn = behind > segment_.size && walk.end + damaged->trailer_size > end;
        if (behind == end || is_torn) {
            return indexed;
        }
        if (budget_ == 0 || !may_follow(next_offset) || !header_at(behind, next_offset)) {
            break;
        }
        place = behind;
        offset = next_offset;
        if (auto chunk = intact_chunk_at(place)) {
            return chunk;
        }
    }
    const auto found = search(place, end);
    return found ? found : indexed;
}

// Accepts a chunk only if the file ends with it, or if it has its successor.
std::optional<ScannedChunk> SegmentScan::search(std::uint64_t begin, std::uint64_t end) {
    while (begin < end && budget_ > 0) {
        const auto bytes = data_.read(segment_, begin, std::min(chunk_search_step, end - begin));
        const std::size_t at = bytes.find(StreamChunkHeader::first_byte);
        if (at == std::string_view::npos) {
            begin += bytes.size();
            continue;
        }
        const std::uint64_t place = begin + at;
        begin = place + 1;
        const auto header = any_header_at(place);
        if (!header || header->type > StreamChunkType::snapshot ||
            !may_follow(header->first_offset)) {
            continue;
        }
        const std::uint64_t behind = place + header->chunk_size();
        if (behind == end || behind + StreamChunkHeader::size > segment_.size ||
            header_at(behind, header->first_offset + header->records)) {
            if (auto chunk = intact_chunk_at(place)) {
                return chunk;
            }
        }
    }
    return std::nullopt;
}

bool SegmentScan::may_follow(std::uint64_t first_offset) const {
    return first_offset >= offset_ && first_offset < limit_ &&
           first_offset - offset_ <= most_chunk_records;
}

// Where the header and the index record differ, the value nearer to a neighbor's is the true one.
void SegmentScan::correct_header(ScannedChunk& chunk) {
    StreamChunkHeader& header = chunk.header;
    const StreamIndexRecord* record = record_at(chunk.place);
    if (record != nullptr && record->first_offset != header.first_offset) {
        record = nullptr;
    }
    if (record != nullptr) {
        const auto neighbor =
            previous_ ? previous_
                      : header_at(chunk.place + header.chunk_size(), chunk.end_offset());
        header.time = nearer_to(neighbor ? neighbor->time : header.time, header.time, record->time);
        header.epoch = nearer_to(neighbor ? neighbor->epoch : 1, header.epoch, record->epoch);
    }
    header.type = type_of(chunk, record);
    constexpr std::size_t reserved = 3;
    chunk.bad_header = !header.bytes().starts_with(
        data_.read(segment_, chunk.place, StreamChunkHeader::size - reserved));
}

// If the header and the index record disagree, the data decides whether it is a tracking chunk.
StreamChunkType SegmentScan::type_of(const ScannedChunk& chunk, const StreamIndexRecord* record) {
    using enum StreamChunkType;
    const StreamChunkHeader& header = chunk.header;
    const StreamChunkType indexed = record != nullptr ? record->type : header.type;
    if (header.type == messages && indexed == messages) {
        return messages;
    }
    const auto entry = data_.read(segment_, chunk.place + header.data_offset(), header.data_size);
    for (const StreamChunkType type : {header.type, indexed, tracking, snapshot}) {
        if ((type == tracking || type == snapshot) && header.entries == 1 &&
            is_valid_tracking(entry.substr(4), type == snapshot)) {
            return type;
        }
    }
    const bool agreed = record != nullptr && header.type == indexed;
    return agreed && (indexed == tracking || indexed == snapshot) ? indexed : messages;
}

void SegmentScan::check_trailer(ScannedChunk& chunk) {
    StreamChunkHeader& header = chunk.header;
    chunk.end = chunk.place + header.chunk_size();
    const std::uint64_t begin = chunk.end - header.trailer_size;
    if (chunk.end <= segment_.size &&
        is_valid_tracking(data_.read(segment_, begin, header.trailer_size), false)) {
        return;
    }
    spend(std::min(header.trailer_size, segment_.size));
    if (chunk.end != segment_.size && !header_at(chunk.end, chunk.end_offset())) {
        const auto next = std::ranges::lower_bound(records_, begin, {}, &StreamIndexRecord::place);
        const bool is_indexed = next != records_.end() && next->first_offset == chunk.end_offset();
        chunk.end = is_indexed ? next->place : begin;
    }
    chunk.bad_trailer = true;
    header.trailer_size = 0;
}

}  // namespace hot_backup
