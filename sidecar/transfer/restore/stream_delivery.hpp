// Stream delivery: restores a stream's messages in chunks, and then its tracking.
// docs/reference/restore-queue-rules.md.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/transfer/restore/journal.hpp"
#include "sidecar/transfer/restore/stream_outcome.hpp"
#include "sidecar/transfer/target/chunk_builder.hpp"
#include "sidecar/transfer/target/delivery.hpp"
#include "sidecar/transfer/target/live_stream.hpp"

namespace hot_backup {

class StreamDelivery {
public:
    // Whether the target takes chunks, and can serve the records of this backup as they are.
    static bool is_possible(const Broker& target, const Delivery& delivery,
                            const std::string& backup_version);
    // The outcome for a stream whose messages were published one by one.
    static StreamOutcome without_chunks(const std::string& reason);

    // All but `backup` outlive it. `journal` gets the marks that `delivery` reports.
    // `of_period`: the messages are from many backups, so their count does not prove completeness.
    StreamDelivery(Broker& target, QueueName stream, Delivery& delivery, BackupQueues& backup,
                   const QueueName& source, QueueJournal& journal, bool of_period);

    // Returns whether a chunk ended before this message. Throws like Delivery::add().
    bool add(const StreamPlace& place);
    // Waits until all is confirmed, then stores the tracking. `messages` is how many all runs have
    // delivered. Repeating it changes nothing.
    void finish(std::uint64_t messages);
    const StreamOutcome& outcome() const { return outcome_; }

private:
    struct Source {
        std::optional<std::uint64_t> messages = {};  // none: they come from earlier backups
        StreamTracking tracking = {};
        std::uint64_t end_offset = 0;
    };
    using Entries = std::map<std::string, std::uint64_t>;

    static Source read_source(BackupQueues& backup, const QueueName& stream);
    ChunkBuilder::Options builder_options();
    bool is_new() const { return journal_.stream.start_offset == 0; }
    void leave_room_before(std::uint64_t first_offset);
    void report_offsets(bool keeps_offsets);
    void restore_tracking(bool is_whole);
    std::uint64_t store(const std::string& type, const Entries& entries);

    LiveStream live_;
    Delivery& delivery_;
    QueueJournal& journal_;
    bool of_period_;
    StreamOutcome outcome_;
    Source source_;
    std::optional<std::uint64_t> last_offset_;
    bool is_mixed_ = false;  // the messages come from several streams with this name
    ChunkBuilder builder_;
};

// The offset to store for a consumer that had stored `offset`, given the marks of a ChunkBuilder
// with their new offsets. `keeps_offsets`: no message has a lower offset than in the backup.
std::uint64_t translate_offset(std::uint64_t offset, const StreamMarks& marks, bool keeps_offsets);

}  // namespace hot_backup
