// Stream cursor: records how much of the primary's stream has been copied to the standby, and
// verifies that a backup continues it.
//
// The cursor is stored in the stream's own tracking, and advances in the trailer of each chunk. It
// therefore matches the stream's contents after any crash or leader change.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/transfer/messages/fingerprint.hpp"
#include "sidecar/transfer/target/live_stream.hpp"

#include <deque>

namespace hot_backup {

// Offsets are the primary's unless noted.
struct StreamCursor {
    std::uint64_t next = 0;     // after the last message that was copied; 0: none was
    std::uint64_t digest = 0;   // of that message's chunk
    std::uint64_t tracked = 0;  // the tracking below this offset was copied
    // The standby's offset after its last message; 0 in the middle of a round.
    std::uint64_t standby_next = 0;

    static StreamCursor of(const LiveStream::Values& notes);
    // The notes that turn `earlier` into this cursor.
    std::vector<TrackingEntry> notes_since(const StreamCursor& earlier) const;
    // Advances past `last`, which must be the last message of its chunk.
    void advance(const StreamPlace& last);
};

// How many of the stream's messages have an offset of at most `offset`.
std::uint64_t messages_up_to(BackupQueue& stream, std::uint64_t offset);

// Why `source` does not continue the standby's stream; empty if it does. Reads one chunk.
std::string find_divergence(const LiveStream::Tail& standby, BackupQueue& source);
// Like find_divergence(), which must pass first, but compares all standby messages' fingerprints.
std::string find_content_divergence(const LiveStream::Tail& standby,
                                    const std::deque<Fingerprint>& fingerprints,
                                    BackupQueue& source, const std::function<void()>& poll);

}  // namespace hot_backup
