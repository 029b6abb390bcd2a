// What a restore into a live broker has delivered, in a file, so that it can go on when it was cut
// off.
//
// JSON lines. The first names the restore; each further one is the state of a queue, the last one
// of a queue counts. An exchange that gets delayed messages has such lines, too. The restore of a
// period has a line with its backups, and one if it could not read all of them. A line is on stable
// storage before the batch that it announces is sent. A line that was cut off by a crash is the
// last one, and ignored.
#pragma once

#include "sidecar/contents/period.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/target/destination.hpp"

#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace hot_backup {

// A sum of digests: of the same messages in any order the same, for practical purposes.
struct MessageSum {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    bool operator==(const MessageSum&) const = default;

    void add(const MessageSum& other) noexcept;
};

// The first `position` messages of a delivery.
struct MessagePrefix {
    std::uint64_t position = 0;
    MessageSum sum;
};

// The new offsets of some messages of a stream, by their offsets in the backup.
using StreamMarks = std::map<std::uint64_t, std::uint64_t>;

struct StreamJournal {
    std::uint64_t start_offset = 0;  // the target's next offset before the first message
    StreamMarks marks = {};
};

struct QueueJournal {
    std::string transfer;         // names the delivery to the target
    std::uint64_t sent = 0;       // messages that may have been handed over
    std::uint64_t confirmed = 0;  // messages that the queue has for certain
    MessageSum sum;               // of the confirmed ones
    bool done = false;
    // Positions [doubtful_begin, doubtful_end) may be in the queue twice, by any of the runs.
    std::uint64_t doubtful_begin = 0;
    std::uint64_t doubtful_end = 0;
    std::string identity = {};  // of the queue that has them, where it has one
    // The queue readers and a booted broker may number the same messages differently.
    bool from_files = false;
    StreamJournal stream = {};
    // `confirmed` is at the end of a batch; the queue is known to have all before this too.
    std::uint64_t settled = 0;
    std::vector<std::uint64_t> refused = {};  // by the target; their numbers in the backup
    // The ends of the batches after `confirmed`. The queue may confirm them after an interruption.
    std::deque<MessagePrefix> unconfirmed = {};
};

// Of what the journal is. Another restore needs another journal.
struct RestoreIdentity {
    std::string backup;
    std::string source;         // the backup's node
    std::string target;         // the broker's cluster
    std::string as;             // the new name of the one queue, if it has one
    std::string messages = {};  // which ones of it; empty: all
    bool operator==(const RestoreIdentity&) const = default;
};

class Journal {
public:
    // Opens or makes it, for this user alone. Error usage: it is of another restore. Error locked:
    // another restore writes it. Error damaged: that is no journal. Error failed: it cannot be
    // written.
    Journal(std::string path, const RestoreIdentity& identity);
    // One without a file, for a restore that does not resume by position.
    Journal() = default;
    ~Journal();
    Journal(const Journal&) = delete;
    Journal& operator=(const Journal&) = delete;

    const std::string& path() const noexcept { return path_; }
    // Whether an earlier restore has written it.
    bool resumed() const noexcept { return resumed_; }
    // Whether anything was sent to a queue.
    bool has_entries() const noexcept { return !entries_.empty(); }
    // What an earlier restore wrote of the queue; a new entry with a new transfer otherwise.
    QueueJournal find(const QueueName& queue, Destination kind = Destination::queue) const;
    // What an earlier restore delivered to the queue went with it: begins anew. As durable.
    void forget(const QueueName& queue, Destination kind = Destination::queue);
    // Durable when it returns.
    void write(const QueueName& queue, const QueueJournal& entry,
               Destination kind = Destination::queue);
    // Of `restore --since`: its backups, and the first thing that a run could not read (or empty).
    const std::optional<Period>& period() const noexcept { return period_; }
    void write_period(const Period& period);
    const std::string& left_out() const noexcept { return left_out_; }
    void write_left_out(const std::string& reason);
    // Everything is delivered: the file goes.
    void remove();

private:
    void read(const RestoreIdentity& identity);
    void begin(const std::string& content, const std::string& header);
    void append(const std::string& line);

    std::string path_;
    int fd_ = -1;
    bool resumed_ = false;
    std::optional<Period> period_;
    std::string left_out_;
    std::map<std::pair<Destination, QueueName>, QueueJournal> entries_;
};

}  // namespace hot_backup
