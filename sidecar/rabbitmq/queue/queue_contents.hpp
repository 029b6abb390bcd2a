// Queue contents: a queue's outstanding messages at the time its files were captured. Expiry and
// limits are not applied.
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
    std::uint64_t dead_letters = 0;  // included in `messages`
    // Persistent messages that an index names, but that were not stored yet, or not any more. They
    // were never confirmed or already acknowledged, and are not among `messages`.
    std::uint64_t incomplete = 0;
    // Classic queues: how many of `messages` and `incomplete` belong in the shared store.
    std::uint64_t in_shared_store = 0;
    // How many of `messages` consumers held. A classic queue's files do not record this.
    std::optional<std::uint64_t> unacknowledged = {};
    // The offsets of the first and the last message of a non-empty stream.
    std::optional<std::uint64_t> first_offset = {};
    std::optional<std::uint64_t> last_offset = {};
    std::uint64_t end_offset = 0;  // streams: the offset after the last message or tracking chunk
    std::uint64_t transient = 0;   // included in `messages`
    // The queue was being declared or deleted, and has no usable files.
    bool unfinished = false;
    std::uint64_t stored_bytes = 0;  // of `messages`, roughly; 0 also if that is unknown
};

struct StoredMessage {
    std::string_view bytes;  // as in StoredForm
    MessageState state = MessageState::ready;
    std::optional<StreamPlace> in_stream = {};
    std::optional<std::uint64_t> expires = {};  // as in Message
};

// Where a message is stored. Valid as long as its QueueContents.
struct MessageLocation {
    DataDirectory* data = nullptr;
    const DataFile* file = nullptr;  // null: in a stream, or not stored contiguously
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
    std::optional<StreamPlace> in_stream = {};
};

// Random access to the messages of one queue. Its DataDirectory must outlive it.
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
    // Locates a message without reading it. May read an index.
    virtual MessageLocation locate(std::uint64_t position) = 0;
    // The key of a message in a classic or quorum queue. It is stable while the message is queued,
    // and ascends in order of arrival. The top byte distinguishes a classic queue's priorities. A
    // key may be reused after a restart or a leader change. Performs no I/O.
    virtual std::uint64_t key(std::uint64_t position) const { return position; }
    // A stream's tracking, with at least the entries stored at or after `from_offset`. Reads the
    // newest segment from that offset on. Error damaged: names the file.
    virtual StreamTracking tracking(std::uint64_t /*from_offset*/ = 0) { return {}; }
};

}  // namespace hot_backup
