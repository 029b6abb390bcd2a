// Queue contents: what a queue owed its consumers at the instant of its files. Nothing expires and
// no limit applies.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/rabbitmq/queue/stream_tracking.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// A reader never guesses: it throws this when it opens files that it cannot interpret with
// certainty. Only a booted broker can read that queue.
class UnsupportedQueue : public Error {
public:
    explicit UnsupportedQueue(const std::string& reason) : Error(ErrorCode::failed, reason) {}
};

// The Error for a file whose content contradicts its own format.
inline Error corrupt_file(const DataFile& file, std::uint64_t offset, const std::string& reason) {
    return {ErrorCode::damaged,
            file.path + " is corrupt at offset " + std::to_string(offset) + ": " + reason,
            "Use another backup, or let RabbitMQ recover what it can with --boot."};
}

struct QueueCounts {
    std::uint64_t messages = 0;
    std::uint64_t dead_letters = 0;  // of `messages`
    // Persistent messages that an index names, but that were not stored yet, or not any more. They
    // were never confirmed or already acknowledged, and are not among `messages`.
    std::uint64_t incomplete = 0;
    // Of `messages` and `incomplete`, those of a classic queue that belong in the shared store.
    std::uint64_t in_shared_store = 0;
    // Of `messages`, those that consumers held. A classic queue's files do not record that.
    std::optional<std::uint64_t> unacknowledged = {};
    // Of the first and the last message of a stream that has any.
    std::optional<std::uint64_t> first_offset = {};
    std::optional<std::uint64_t> last_offset = {};
    std::uint64_t end_offset = 0;  // of a stream: after its last chunk, of messages or of tracking
    std::uint64_t transient = 0;   // of `messages`
    // The queue was being declared or deleted, and has no usable files.
    bool unfinished = false;
};

struct StoredMessage {
    std::string_view bytes;  // as in StoredForm
    MessageState state = MessageState::ready;
    std::optional<StreamPlace> in_stream = {};
};

// Where a message is stored. Valid as long as its QueueContents.
struct MessageLocation {
    DataDirectory* data = nullptr;
    const DataFile* file = nullptr;  // null: it is in a stream, or not in one piece
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
    std::optional<StreamPlace> in_stream = {};
};

// Its DataDirectory outlives it.
class QueueContents {
public:
    QueueContents() = default;
    QueueContents(const QueueContents&) = delete;
    QueueContents& operator=(const QueueContents&) = delete;
    virtual ~QueueContents() = default;

    virtual QueueCounts counts() const = 0;
    // At most this many index entries, of some dozen bytes each, are in memory before a read.
    virtual std::uint64_t index_size() const { return counts().messages; }
    // `position` counts from 0 in the order of delivery, and is below counts().messages. Ascending
    // positions are fastest. The bytes are valid until the next call, or the next read of the
    // DataDirectory. Error damaged: names the file.
    virtual StoredMessage read(std::uint64_t position) = 0;
    // Reads at most an index.
    virtual MessageLocation locate(std::uint64_t position) = 0;
    // Of a classic or quorum queue: stays the same while the message is in the queue, and ascends
    // in the order of arrival. The top byte tells the priorities of a classic queue apart. A key
    // may be used again after a restart or a change of leader. Reads nothing.
    virtual std::uint64_t key(std::uint64_t position) const { return position; }
    // Of a stream: at least the entries that were stored at `from_offset` or later. Reads its
    // newest segment from there on. Error damaged: names the file.
    virtual StreamTracking tracking(std::uint64_t /*from_offset*/ = 0) { return {}; }
};

}  // namespace hot_backup
