#include "sidecar/standby/stream_cursor.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::array<std::pair<const char*, std::uint64_t StreamCursor::*>, 4> cursor_notes{{
    {"next", &StreamCursor::next},
    {"digest", &StreamCursor::digest},
    {"tracked", &StreamCursor::tracked},
    {"own_next", &StreamCursor::standby_next},
}};

// A chunk, together with its timestamp from the primary, identifies the entire log before it.
std::uint64_t chunk_digest(const StreamPlace& place) {
    Checksum sum;
    sum.update(to_big_endian(place.time, 8) + to_big_endian(place.chunk->first_offset, 8));
    sum.update(place.chunk->entries);
    return load_big_endian<8>(sum.digest().bytes.data()) >> 2U;  // a note has 62 bits
}

}  // namespace

StreamCursor StreamCursor::of(const LiveStream::Values& notes) {
    StreamCursor cursor;
    for (const auto& [name, field] : cursor_notes) {
        if (const auto note = notes.find(name); note != notes.end()) {
            cursor.*field = note->second;
        }
    }
    return cursor;
}

std::vector<TrackingEntry> StreamCursor::notes_since(const StreamCursor& earlier) const {
    std::vector<TrackingEntry> notes;
    for (const auto& [name, field] : cursor_notes) {
        if (this->*field != earlier.*field) {
            notes.push_back({"note", name, this->*field});
        }
    }
    return notes;
}

void StreamCursor::advance(const StreamPlace& last) {
    next = last.offset + 1;
    digest = chunk_digest(last);
    standby_next = 0;
}

std::uint64_t messages_up_to(BackupQueue& stream, std::uint64_t offset) {
    const QueueCounts& counts = stream.counts();
    if (counts.messages == 0 || offset < *counts.first_offset) {
        return 0;
    }
    // Each later message takes an offset, so the search stays out of older segments.
    const std::uint64_t most_later = *counts.last_offset - std::min(offset, *counts.last_offset);
    std::uint64_t low = counts.messages - std::min(counts.messages, most_later);
    std::uint64_t high = std::min(counts.messages - 1, offset - *counts.first_offset) + 1;
    while (low < high) {
        const std::uint64_t middle = low + (high - low) / 2;
        if (stream.locate(middle).in_stream->offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

std::string find_divergence(const LiveStream::Tail& standby, BackupQueue& source) {
    const auto cursor = StreamCursor::of(standby.notes);
    const QueueCounts& counts = source.counts();
    if (standby.last_message &&
        (cursor.next == 0 ||
         (cursor.standby_next != 0 && cursor.standby_next != *standby.last_message + 1))) {
        return "the standby's stream has messages that no completed write accounts for";
    }
    if (counts.end_offset < std::max(cursor.next, cursor.tracked)) {
        return "the backup's stream ends before the standby's";
    }
    // Earlier releases subtracted this from the offsets of a stream that began far from 0.
    if (standby.notes.contains("base")) {
        return "the standby's stream has lower offsets than the backup's";
    }
    if (cursor.next == 0) {
        return {};
    }
    const std::uint64_t copied = messages_up_to(source, cursor.next - 1);
    if (copied == 0) {
        return "the backup's stream begins after the standby's ends";
    }
    const auto last = *source.read(copied - 1)->in_stream;
    if (last.offset + 1 != cursor.next || chunk_digest(last) != cursor.digest) {
        return "the backup's stream has different messages from the standby's at offset " +
               std::to_string(cursor.next - 1);
    }
    return {};
}

// Retention may have removed more of the beginning on either side.
std::string find_content_divergence(const LiveStream::Tail& standby,
                                    const std::deque<Fingerprint>& fingerprints,
                                    BackupQueue& source, const std::function<void()>& poll) {
    const auto cursor = StreamCursor::of(standby.notes);
    const std::uint64_t copied = messages_up_to(source, cursor.next - 1);
    const std::uint64_t held = fingerprints.size();
    if ((held < copied && standby.first_offset == 0) ||
        (held > copied && source.counts().first_offset == 0U)) {
        return "the standby's stream has " + std::to_string(held) + " messages instead of " +
               std::to_string(copied);
    }
    for (std::uint64_t left = std::min(held, copied); left > 0; --left) {
        if (left % 1024 == 0) {
            poll();
        }
        auto message = *source.read(copied - left);
        const Fingerprint wanted = fingerprint_of(message);
        const Fingerprint& found = fingerprints[held - left];
        if (found.content_high != wanted.content_high || found.content_low != wanted.content_low) {
            return "the standby's stream differs from the backup's at offset " +
                   std::to_string(message.in_stream->offset);
        }
    }
    return {};
}

}  // namespace hot_backup
