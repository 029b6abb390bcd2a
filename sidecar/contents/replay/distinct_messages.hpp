// Distinct messages: follows one queue through successive backups and returns each message once.
//
// A message that is stored in the same bytes as in the previous backup is not read again. Any other
// is recognized by its stable identity; identical messages are returned as often as their highest
// count in any one backup. A stream's message is recognized by its offset and time, and in a
// recreated stream by StreamCopies.
//
// Memory: about 50 bytes for each distinct message that is wanted, and 24 for each such message
// that a classic or quorum queue has in the last backup (60 while one is read).
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/replay/rejected_ranges.hpp"
#include "sidecar/contents/replay/stream_copies.hpp"

#include <deque>
#include <functional>
#include <limits>

namespace hot_backup {

struct MessageFilter {
    MakeMessageTest make_test = {};  // empty: accepts all messages
    MessageTest accepts = make_test ? make_test() : MessageTest();
    // Inclusive time range for stream messages, in milliseconds since 1970.
    std::uint64_t earliest = 0;
    std::uint64_t latest = std::numeric_limits<std::uint64_t>::max();
    std::optional<MessageKey> key = {};
    bool skips_stream_copies = false;
    std::function<void()> poll = [] {};
};

struct Sighting {
    std::size_t backup = 0;      // as given to begin()
    std::uint64_t position = 0;  // in the queue, from 0
};

class DistinctMessages {
public:
    // The filter outlives it.
    DistinctMessages(const MessageFilter& filter, const std::string& queue)
        : filter_(filter), rules_{{queue}, filter.key}, stream_copies_(queue) {}

    // `queue` is used until next() returns nothing, or until the next begin().
    void begin(BackupQueue& queue, std::size_t backup);
    // The next wanted message that no earlier backup had. After an Error, the next call continues
    // after the message that caused it.
    std::optional<Message> next();
    // The current message's position in the queue being read.
    std::uint64_t position() const noexcept { return position_; }
    // Records that the queue is unchanged since the previous backup, which was read to its end.
    void repeat(std::size_t backup) { passes_.back() = backup; }

    // The last sighting of the `number`th message (from 0) that next() returned.
    Sighting last_seen(std::size_t number) const;
    // Warnings about the matches so far that may be wrong. `subject` names the queue.
    std::vector<std::string> warnings(const std::string& subject) const;

private:
    static constexpr std::uint32_t none = std::numeric_limits<std::uint32_t>::max();

    struct Key {
        std::uint64_t high = 0;
        std::uint64_t low = 0;
        bool operator==(const Key&) const = default;
    };
    struct Distinct {
        Key key;  // its identity
        std::uint64_t position = 0;
        std::uint32_t pass = 0;           // the last pass that saw it
        std::uint32_t next_equal = none;  // index into distinct_
        std::uint32_t last_equal = none;  // in the first duplicate: the last one seen in `pass`
        std::uint32_t body = 0;           // as in StableIdentity
    };
    struct Stored {
        Key key;                     // its location
        std::uint32_t first = none;  // its first duplicate in distinct_; none: filtered out
    };
    // The messages of a node's last backup.
    struct Known {
        RejectedRanges rejected;
        std::vector<Stored> stored;  // the wanted ones, and those that span blocks
    };
    // A hash table of indexes into a sequence of elements that have a `key`.
    class KeyIndex {
    public:
        template <class Elements>
        std::uint32_t find(const Elements& elements, const Key& key) const;
        template <class Elements>
        void insert(const Elements& elements, std::uint32_t place);
        void clear(std::size_t expected);
        bool empty() const noexcept { return used_ == 0; }

    private:
        std::size_t start_of(const Key& key) const;
        std::vector<std::uint32_t> places_;
        std::size_t used_ = 0;
    };

    std::optional<Message> visit_stored(const MessageLocation& location);
    std::optional<Message> visit_in_stream(const StreamPlace& place);
    std::optional<Message> read_if_wanted();
    bool is_stream_copy(const Message& message);
    std::pair<std::uint32_t, bool> identify(const Message& message);
    bool find_block(const MessageLocation& location);
    std::optional<RejectedRanges::Range> select_range(const MessageLocation& location);
    Key key_of(const MessageLocation& location) const;
    const Stored* find_previous(const Key& key);
    std::uint32_t add(const Key& identity);
    bool count_equal(std::uint32_t first);
    void see(std::uint32_t number);

    const MessageFilter& filter_;
    IdentityRules rules_;
    KeyDoubts doubts_;
    std::vector<std::size_t> passes_;  // the last backup that each pass covers
    std::deque<Distinct> distinct_;    // in the order in which next() returned them
    KeyIndex identities_;              // finds the first message with an identity

    // By node, since each backup of a cluster may be read from another member.
    std::map<const ScanCache*, Known> known_;
    StreamPlace newest_;  // the last offset and latest timestamp read from a stream
    StreamCopies stream_copies_;
    std::uint64_t copies_by_content_ = 0;

    // State of the current pass.
    BackupQueue* queue_ = nullptr;
    std::uint64_t position_ = 0;  // of the current message
    std::uint64_t next_position_ = 0;
    StreamPlace newest_before_;
    bool may_be_recreated_ = false;  // nothing of the stream has been seen yet
    Known* current_ = nullptr;
    std::vector<Stored> previous_;
    std::size_t expected_ = 0;  // index into previous_, just after the last match
    KeyIndex previous_index_;   // built on first use
    const DataFile* file_ = nullptr;
    std::span<const FileBlock> blocks_;  // of file_
    std::size_t block_ = 0;              // in blocks_: where the current message begins
    std::uint64_t block_begin_ = 0;
};

}  // namespace hot_backup
