#include "sidecar/transfer/target/chunk_builder.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/stream_chunk.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Chunks are joined up to these sizes.
constexpr std::size_t joined_bytes = 64 * 1024;
constexpr std::uint64_t joined_records = 4096;
// A chunk has at most 65,535 entries, and other publishers may add theirs. More records than this
// go into batches.
constexpr std::size_t most_single_records = 16'384;

void append_filter_value(std::string& filters, std::string_view value) {
    filters += '\0';
    append_big_endian(filters, value.size(), 4);
    filters += value;
}

// Filters that set the same bits. Each entry sets two, or bit 0 if it has no filter value. None:
// there are too few entries for that.
std::optional<std::string> filters_like(std::string_view bloom, std::uint64_t entries) {
    std::vector<std::size_t> bits;
    for (std::size_t bit = 0; bit < bloom.size() * 8; ++bit) {
        if ((from_big_endian(bloom.substr(bit / 8, 1)) & 0x80U >> bit % 8) != 0) {
            bits.push_back(bit);
        }
    }
    std::string filters;
    const std::size_t unfiltered = !bits.empty() && bits.front() == 0 ? 1 : 0;
    if (unfiltered + (bits.size() - unfiltered + 1) / 2 > entries) {
        return std::nullopt;
    }
    if (unfiltered == 1) {
        append_filter_value(filters, "");
    }
    for (std::size_t n = unfiltered; n < bits.size(); n += 2) {
        filters += '\1';
        append_big_endian(filters, bits[n], 2);
        append_big_endian(filters, bits[std::min(n + 1, bits.size() - 1)], 2);
    }
    return filters;
}

}  // namespace

std::optional<OutgoingChunk> ChunkBuilder::add(const StreamPlace& place) {
    std::optional<OutgoingChunk> ended;
    const bool is_first = options_.position == 0;
    if (source_) {
        const auto stored = options_.stored_offsets.lower_bound(previous_offset_);
        if (stored != options_.stored_offsets.end() && *stored < place.offset) {
            mark_previous();
        }
    }
    if (place.chunk != source_) {
        end_source();
        if (chunk_.records > 0 && !can_join(place)) {
            ended = std::exchange(chunk_, {});
        }
        begin_source(place);
    }
    chosen_.push_back(place.offset - source_->first_offset);
    previous_offset_ = place.offset;
    ++options_.position;
    if (is_first) {
        mark_previous();
    }
    return ended;
}

std::optional<OutgoingChunk> ChunkBuilder::finish() {
    if (!source_) {
        return std::nullopt;
    }
    mark_previous();
    end_source();
    source_.reset();
    return std::exchange(chunk_, {});
}

void ChunkBuilder::mark_previous() {
    chunk_.marks.emplace_back(previous_offset_, chunk_.records + chosen_.size() - 1);
}

// As long as nothing is left out, a new stream gets the offsets of the backup.
bool ChunkBuilder::keeps_offset(const StreamPlace& next) const {
    const std::uint64_t position =
        next.chunk->first_position + (next.offset - next.chunk->first_offset);
    return options_.new_stream && options_.position == position;
}

// Whether the message keeps an offset that does not follow from the previous message.
bool ChunkBuilder::needs_offset(const StreamPlace& next) const {
    return keeps_offset(next) && (!source_ || next.offset != previous_offset_ + 1);
}

bool ChunkBuilder::can_join(const StreamPlace& next) const {
    const StreamChunkData& chunk = *next.chunk;
    return joinable_ && chunk.filter.empty() &&
           chunk_.entries.size() + chunk.entries.size() <= joined_bytes &&
           chunk_.records + chunk.records <= joined_records &&
           (chunk.joinable || !keeps_offset(next)) && !needs_offset(next);
}

void ChunkBuilder::begin_source(const StreamPlace& place) {
    if (needs_offset(place)) {
        chunk_.least_offset = place.offset;
    }
    source_ = place.chunk;
    joinable_ = source_->filter.empty() && (source_->joinable || !keeps_offset(place));
}

// `with_values`: with the filter values that they contain, as those of AMQP publishers do.
void ChunkBuilder::append_records(bool with_values) {
    const std::size_t per_entry = (chosen_.size() - 1) / most_single_records + 1;
    ChunkRecords records(source_, {}, 0);
    for (std::size_t first = 0; first < chosen_.size(); first += per_entry) {
        const std::size_t count = std::min(per_entry, chosen_.size() - first);
        std::string plain;
        for (std::size_t n = first; n < first + count; ++n) {
            const std::string_view record = records.at(chosen_[n]);
            append_big_endian(plain, record.size(), 4);
            plain += record;
            if (with_values) {
                const auto value = filter_value_of_record(record);
                lost_filters_ += value ? 0U : 1U;
                append_filter_value(chunk_.filters, value.value_or(""));
            }
        }
        if (count > 1) {
            const std::string size = to_big_endian(plain.size(), 4);
            chunk_.entries += '\x80' + to_big_endian(count, 2) + size + size;
        }
        chunk_.entries += plain;
    }
}

void ChunkBuilder::end_source() {
    if (chosen_.empty()) {
        return;
    }
    const auto& bloom = source_->filter;
    const bool is_whole = chosen_.size() == source_->records;
    std::optional<std::string> filters;
    if (bloom.size() == options_.filter_size) {
        filters = filters_like(bloom, is_whole ? source_->entry_count : chosen_.size());
    }
    const bool needs_values = !bloom.empty() && !filters;
    const bool has_values =
        needs_values && options_.filter_size > 0 && chosen_.size() <= most_single_records;
    if (needs_values && !has_values) {
        lost_filters_ += chosen_.size();
    }
    if (is_whole && !has_values) {
        chunk_.entries += source_->entries;
    } else {
        append_records(has_values);
    }
    chunk_.filters += filters.value_or("");
    chunk_.records += chosen_.size();
    chosen_.clear();
}

}  // namespace hot_backup
