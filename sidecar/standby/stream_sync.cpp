// Osiris gives each tracking chunk an offset. The standby's stream leaves the primary's gaps open,
// and puts tracking into those or into trailers, so that messages keep their offsets. A snapshot of
// its own shifts them up until the primary's next gap. Stored offsets are therefore translated by
// counting messages from the end, on both sides.
#include "sidecar/standby/stream_sync.hpp"

#include "sidecar/standby/stream_cursor.hpp"
#include "sidecar/transfer/restore/stream_delivery.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// More tracking entries do not fit into one request with a chunk.
constexpr std::size_t most_trailer_entries = 500;
// Limits joining in a full segment, so that retention truncates about where it does on the primary.
// The chunk headers that joining saves make room for the cursor.
constexpr std::size_t most_joined_chunks = 4;

// Extends a stream that is known to be a prefix of `source`.
class StreamExtension {
public:
    StreamExtension(Broker& standby, const QueueName& stream, const LiveStream::Tail& tail,
                    BackupQueue& source, const StreamSyncOptions& options)
        : standby_(standby),
          stream_(stream),
          live_(standby, stream),
          source_(source),
          counts_(source.counts()),
          options_(options),
          filter_size_(tail.filter_size),
          stored_(StreamCursor::of(tail.notes)),
          cursor_(stored_),
          reached_(tail.next_offset) {
        tracking_ = source.tracking(options.verify ? 0 : std::min(cursor_.tracked, cursor_.next));
    }

    // Returns how many messages it has appended.
    std::uint64_t run() {
        const std::uint64_t copied =
            cursor_.next == 0 ? 0 : messages_up_to(source_, cursor_.next - 1);
        if (copied < counts_.messages || cursor_.tracked != counts_.end_offset) {
            options_.before_change();
        }
        if (copied < counts_.messages) {
            append(copied);
        }
        // The trailer of the last chunk usually has all of this already.
        live_.update(conclude(0, 0), counts_.end_offset);
        return counts_.messages - copied;
    }

    // After run().
    std::int64_t offset_shift() const {
        return static_cast<std::int64_t>(cursor_.standby_next) -
               static_cast<std::int64_t>(cursor_.next);
    }

private:
    void append(std::uint64_t position) {
        deliver_once(standby_, stream_, options_.blocked, [&](Delivery& delivery) {
            if (StreamDelivery::is_possible(standby_, delivery, options_.backup_version)) {
                append_chunks(position, delivery);
            } else {
                append_messages(position, delivery);
            }
        });
    }

    // Chunks are joined unless there is a gap between them. The last one stays apart, because a
    // consumer with the offset `last` begins there.
    void append_chunks(std::uint64_t position, Delivery& delivery) {
        ChunkBuilder builder({.filter_size = filter_size_});
        StreamPlace last;  // that the builder has
        std::size_t joined = 0;
        while (position < counts_.messages) {
            StreamPlace place = *source_.read(position)->in_stream;
            const std::uint64_t end = place.chunk->first_offset + place.chunk->records;
            position += end - place.offset;
            if (last.chunk && (place.offset != last.offset + 1 || position == counts_.messages ||
                               (!last.chunk->joinable && joined >= most_joined_chunks))) {
                send(*builder.finish(), last, delivery);
                joined = 0;
            }
            ++joined;
            for (; place.offset < end; ++place.offset) {
                if (auto ended = builder.add(place)) {
                    send(std::move(*ended), last, delivery);
                }
            }
            last = {end - 1, place.time, place.chunk};
        }
        send(*builder.finish(), last, delivery);
    }

    void send(OutgoingChunk chunk, const StreamPlace& last, Delivery& delivery) {
        const std::uint64_t offset = last.offset + 1 - chunk.records;
        if (offset > reached_) {
            chunk.least_offset = offset;
        }
        reached_ = std::max(reached_, offset) + chunk.records;
        cursor_.advance(last);
        chunk.marks.clear();
        if (last.offset == counts_.last_offset &&
            tracking_.offsets.size() + tracking_.sequences.size() <= most_trailer_entries) {
            delivery.await_confirms();
            chunk.trailer = conclude(chunk.records, offset);
        } else {
            chunk.trailer = cursor_.notes_since(stored_);
        }
        stored_ = cursor_;
        delivery.add(std::move(chunk));
    }

    // For a standby of an older series. The cursor follows at the end, so find_divergence() rejects
    // what an interruption leaves.
    void append_messages(std::uint64_t position, Delivery& delivery) {
        StreamPlace last;
        for (; position < counts_.messages; ++position) {
            auto message = *source_.read(position);
            last = *message.in_stream;
            if (last.offset > reached_) {
                delivery.await_confirms();
                live_.update({}, last.offset);
                reached_ = last.offset;
            }
            ++reached_;
            delivery.add(std::move(message));
        }
        cursor_.advance(last);
    }

    // Moves the cursor to the end of the backup, and returns the tracking for that. The backup's
    // last `pending` messages are still to be written, at `least_offset` or later.
    std::vector<TrackingEntry> conclude(std::uint64_t pending, std::uint64_t least_offset) {
        const auto tail = live_.tail();
        const std::uint64_t pending_end = std::max(tail.next_offset, least_offset) + pending;
        auto entries = translate_offsets(pending, pending_end, tail.first_offset);
        for (const auto& [name, sequence] : tracking_.sequences) {
            entries.push_back({"sequence", name, sequence});
        }
        if (pending > 0) {
            cursor_.standby_next = pending_end;
        } else if (tail.last_message) {
            cursor_.standby_next = *tail.last_message + 1;
        }
        cursor_.tracked = counts_.end_offset;
        entries.append_range(cursor_.notes_since(stored_));
        return entries;
    }

    // Each offset gets as many messages after it as it has in the backup.
    std::vector<TrackingEntry> translate_offsets(std::uint64_t pending, std::uint64_t pending_end,
                                                 std::uint64_t first_offset) {
        std::vector<TrackingEntry> entries;
        std::vector<std::uint64_t> later;  // for each entry: the messages after its offset
        std::vector<std::uint64_t> from_end;
        for (const auto& [name, offset] : tracking_.offsets) {
            // An offset in a gap stays in that gap.
            entries.push_back({"offset", name, offset});
            later.push_back(counts_.messages - messages_up_to(source_, offset));
            if (later.back() >= pending) {
                from_end.push_back(later.back() - pending);
            }
        }
        const auto written = live_.offsets_from_end(from_end);
        auto found = written.begin();
        for (std::size_t n = 0; n < entries.size(); ++n) {
            const std::uint64_t last_read =
                later[n] < pending
                    ? pending_end - 1 - later[n]
                    : (found++)->value_or(std::max<std::uint64_t>(first_offset, 1) - 1);
            entries[n].value = std::max(entries[n].value, last_read);
        }
        return entries;
    }

    Broker& standby_;
    const QueueName& stream_;
    LiveStream live_;
    BackupQueue& source_;
    const QueueCounts& counts_;
    const StreamSyncOptions& options_;
    std::size_t filter_size_;
    StreamCursor stored_;  // what the stream has once the delivery is confirmed
    StreamCursor cursor_;
    StreamTracking tracking_;  // what may have changed
    std::uint64_t reached_;    // the standby's next offset is then at least this
};

}  // namespace

QueueChange sync_stream(Broker& standby, BackupQueues& backup, const QueueName& stream,
                        const StreamSyncOptions& options) {
    const auto source = backup.open(stream);
    lock_live_queue(standby, stream);
    LiveStream live(standby, stream);
    auto tail = live.tail();
    QueueChange change{.messages = source->counts().messages,
                       .rebuilt = find_divergence(tail, *source)};
    const auto cursor = StreamCursor::of(tail.notes);
    if (change.rebuilt.empty() && cursor.next > 0 && (options.verify || cursor.standby_next == 0)) {
        const auto fingerprints =
            read_fingerprints(standby, {stream, stream}, QueueType::stream, options.backup_version);
        // Retention may have run meanwhile.
        tail = live.tail();
        change.rebuilt =
            find_content_divergence(tail, fingerprints, *source, [&] { standby.poll(); });
    }
    if (!change.rebuilt.empty()) {
        options.before_change();
        options.recreate();
        tail = live.tail();
    }
    StreamExtension extension(standby, stream, tail, *source, options);
    change.appended = extension.run();
    change.offset_shift = extension.offset_shift();
    return change;
}

}  // namespace hot_backup
