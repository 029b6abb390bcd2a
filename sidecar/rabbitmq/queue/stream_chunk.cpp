#include "sidecar/rabbitmq/queue/stream_chunk.hpp"

#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/rabbitmq/stream_files.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>
#include <iterator>

namespace hot_backup {

std::optional<WholeChunk> read_stream_chunk(DataDirectory& data, const DataFile& segment,
                                            std::uint64_t place, std::uint64_t first_offset) {
    constexpr std::size_t header_size = StreamChunkHeader::size;
    if (place + header_size > segment.size) {
        return std::nullopt;
    }
    const std::string_view bytes = data.read(segment, place, header_size);
    const StreamChunkHeader header(std::span<const char, header_size>(bytes.data(), header_size));
    const std::uint64_t start = place + header.data_offset();
    if (!header.has_magic || header.first_offset != first_offset ||
        start + header.data_size > segment.size) {
        return std::nullopt;
    }
    const std::string_view content =
        data.read(segment, place + header_size, header.filter_size + header.data_size);
    const std::string_view entries = content.substr(header.filter_size);
    if (crc32_of(entries) != header.checksum) {
        return std::nullopt;
    }
    return WholeChunk{header.records, header.entries, content.substr(0, header.filter_size),
                      entries};
}

ChunkRecords::ChunkRecords(std::shared_ptr<const StreamChunkData> chunk, DataFile segment,
                           std::uint64_t place)
    : segment_(std::move(segment)), place_(place), chunk_(std::move(chunk)) {
    std::string_view rest = chunk_->entries;
    std::uint64_t records = 0;
    while (auto entry = take_entry(rest)) {
        entry->first_record = records;
        records += entry->records;
        entries_.push_back(*entry);
    }
    if (!rest.empty() || records != chunk_->records) {
        throw corrupt_file(segment_, place_, "the entries of a chunk do not match its header");
    }
}

std::string_view ChunkRecords::at(std::uint64_t record) {
    const Entry& entry =
        *std::prev(std::ranges::upper_bound(entries_, record, {}, &Entry::first_record));
    if (!entry.codec) {
        return entry.bytes;
    }
    if (unpacked_ != &entry) {
        try {
            unpack(entry);
        } catch (const Error& error) {
            throw Error(ErrorCode::failed,
                        "cannot read a batch in the chunk at offset " + std::to_string(place_) +
                            " of " + segment_.path + ": " + error.what(),
                        "RabbitMQ stores a batch as the publisher sent it. Restore the node, and "
                        "read the stream with the publisher's client library.");
        }
    }
    return batch_records_.at(record - entry.first_record);
}

// None: `rest` does not begin with a whole entry.
std::optional<ChunkRecords::Entry> ChunkRecords::take_entry(std::string_view& rest) {
    const auto header = parse_stream_entry_header(rest);
    if (!header || header->data_size > rest.size() - header->size) {
        return std::nullopt;
    }
    Entry entry{.records = header->records, .bytes = rest.substr(header->size, header->data_size)};
    if (header->codec) {
        entry.codec = static_cast<BatchCodec>(*header->codec);
    }
    rest.remove_prefix(header->size + header->data_size);
    return entry;
}

// PlainSize is ignored: it is the client's claim, which RabbitMQ does not check.
void ChunkRecords::unpack(const Entry& batch) {
    constexpr std::size_t largest_batch = std::size_t{256} << 20U;
    unpacked_ = nullptr;
    batch_records_.clear();
    batch_ = decompress_batch(*batch.codec, batch.bytes, largest_batch);
    std::string_view rest = batch_;
    while (batch_records_.size() < batch.records) {
        const auto entry = take_entry(rest);
        if (!entry || entry->codec) {
            break;
        }
        batch_records_.push_back(entry->bytes);
    }
    if (!rest.empty() || batch_records_.size() != batch.records) {
        throw Error(ErrorCode::failed, "its records do not match its header");
    }
    unpacked_ = &batch;
}

}  // namespace hot_backup
