// Journal: records what a restore or an import has delivered, so that it can resume.
//
// JSON lines. The first is the identity. Most others are the state of a queue, or of an exchange
// that gets delayed messages; the last line for each counts. The context, the backups of a period,
// what a period left out, a queue's skipped messages and the use of --missing have a line each.
// Before a batch is sent, a line that announces it is on stable storage. An incomplete last line is
// ignored.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/contents/replay/period.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/restore/skipped_messages.hpp"
#include "sidecar/transfer/target/destination.hpp"

#include <algorithm>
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
    // How many messages before position `expired_end` were left out because they had expired.
    std::uint64_t expired = 0;
    std::uint64_t expired_end = 0;

    // The queue is known to have received all messages before this position.
    std::uint64_t delivered() const { return std::max(confirmed, settled); }
    // Whether the queue was recreated since.
    bool is_of_other_queue(const std::string& live_identity) const {
        return !live_identity.empty() && !identity.empty() && live_identity != identity;
    }
};

// Of what the journal is. Another restore needs another journal.
struct RestoreIdentity {
    std::string backup;         // empty for an import
    std::string source;         // the backup's node, or the imported file
    std::string target;         // the broker's cluster
    std::string as;             // the new name of the one queue, if it has one
    std::string messages = {};  // which ones of it; empty: all
    bool operator==(const RestoreIdentity&) const = default;
};

struct UndoAttempt {
    // What its --since and --until meant, which may be relative times.
    std::optional<Timestamp> since = {};
    std::optional<Timestamp> until = {};
    // The delivery_key() of each queue whose entry is valid.
    std::vector<std::string> deliveries = {};
};

// Describes the last attempt. Journals of version 1.0.0 have none.
struct JournalContext {
    std::string selector = {};  // see RestoreRequest
    std::string pin_task = {};
    std::vector<std::string> repositories = {};    // that hold its pins
    std::string input_version = {};                // changes when an imported file does
    std::vector<std::string> first_messages = {};  // of an imported file, as digests
    std::optional<UndoAttempt> undo = {};          // version 1.2.0 has none
    std::string task = {};                         // as in ReceiptJob
};

class Journal {
public:
    // Opens or makes it, for this user alone. Error usage: it is of another restore. Error locked:
    // another restore writes it. Error damaged: that is no journal. Error failed: it cannot be
    // written.
    Journal(std::string path, const RestoreIdentity& identity);
    // Keeps its entries only in memory.
    Journal() = default;
    // Reads an existing journal of any user, without a lock. Changes stay in memory.
    static Journal inspect(std::string path);
    // The same with the lock, for remove().
    static Journal claim(std::string path);

    const RestoreIdentity& identity() const noexcept { return identity_; }
    // When an earlier attempt last wrote it.
    Timestamp modified() const noexcept { return modified_; }
    bool is_own() const noexcept { return is_own_; }
    const std::string& path() const noexcept { return path_; }
    // Whether an earlier restore has written it.
    bool resumed() const noexcept { return resumed_; }
    // Whether anything was sent to a queue.
    bool has_entries() const noexcept;
    // The number of confirmed messages for each queue.
    std::map<QueueName, std::uint64_t> progress() const;
    // What an earlier restore wrote of the queue; a new entry with a new transfer otherwise.
    QueueJournal find(const QueueName& queue, Destination kind = Destination::queue) const;
    // What an earlier restore delivered to the queue went with it: begins anew. As durable.
    void forget(const QueueName& queue, Destination kind = Destination::queue);
    // Durable when it returns.
    void write(const QueueName& queue, const QueueJournal& entry,
               Destination kind = Destination::queue);
    // Survives the end of the process at once, and a power failure after any durable write or
    // sync().
    void write_unsynced(const QueueName& queue, const QueueJournal& entry, Destination kind);
    void sync();
    // Those that the positions of the queue's entry do not count. forget() clears them.
    SkippedMessages skipped(const QueueName& queue) const;
    // Replaces the queue's entry, if it has one, and its skipped messages in one step.
    void restart(const QueueName& queue, const SkippedMessages& skipped);

    // Of `restore --since`: its backups, and the first thing that a run could not read (or empty).
    const std::optional<Period>& period() const noexcept { return period_; }
    void write_period(const Period& period);
    const std::string& left_out() const noexcept { return left_out_; }
    void write_left_out(const std::string& reason);
    const std::optional<JournalContext>& context() const noexcept { return context_; }
    void write_context(const JournalContext& context);
    // For --missing, whose positions are valid for only one attempt: hides the earlier entries, and
    // stores no new ones. The earlier ones become invalid when the first message is sent.
    void ignore_positions() noexcept { ignores_positions_ = true; }
    // Whether such an attempt has sent a message.
    bool used_missing() const noexcept { return used_missing_; }
    // Everything is delivered: the file goes.
    void remove();

private:
    static Journal open_existing(std::string path, bool lock);
    std::string open(int flags, bool lock);
    void parse(std::string_view lines);
    void parse_line(std::string_view text);
    void begin(const std::string& content, const std::string& header);
    void append(const std::string& line);
    void append_unsynced(const std::string& line);

    std::string path_;
    Descriptor file_;  // holds the lock
    RestoreIdentity identity_;
    Timestamp modified_;
    bool is_own_ = true;
    bool writable_ = false;
    bool needs_sync_ = false;
    bool ignores_positions_ = false;
    bool used_missing_ = false;
    std::optional<JournalContext> context_;
    bool resumed_ = false;
    std::optional<Period> period_;
    std::string left_out_;
    std::map<QueueName, SkippedMessages> skipped_;
    std::map<std::pair<Destination, QueueName>, QueueJournal> entries_;
};

// The command that discards a journal, in backticks, for hints.
std::string discard_command(const std::string& path);

}  // namespace hot_backup
