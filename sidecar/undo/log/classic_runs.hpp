// Classic runs: what the marks in an undo spool say about the node's classic queues.
//
// A run is the life of one tap. A queue's process never reuses a key, so a key from the run's first
// one on is that of a message which this run has seen. A lower key is inherited from the run before
// it, across a restart. Marks may come in any order, and more than once.
#pragma once

#include "sidecar/message_log/inventory.hpp"
#include "sidecar/undo/log/classic_discards.hpp"

namespace hot_backup {

// Keys by the run that has spooled their messages.
using KeysByRun = std::map<std::uint64_t, std::vector<KeyRange>>;

struct ClassicRemoval {
    RemovalHead head;
    KeysByRun keys;
    // When it was complete. None: a deletion whose queue has not exited yet.
    std::optional<Timestamp> finished;
};

class ClassicRuns {
public:
    // A corrupt file counts as a gap until `time`.
    ClassicRuns(const UndoSpool& spool, Timestamp time);

    // Also those that a backup has stored. Omitted are purges of empty queues, and deletions of
    // empty queues that no backup has. Discards are summed up to `instant`.
    std::vector<ClassicRemoval> removals(Timestamp instant) const;
    // The keys of the messages that may still be in their queues.
    KeysByRun waiting() const;
    // A gap without an end has the highest time.
    std::vector<UndoGap> gaps() const;
    // Whether the spool's writer has started after this time.
    bool has_started_after(Timestamp time) const {
        return starts_.upper_bound(time) != starts_.end();
    }
    // The records that still matter, as one file.
    std::string compacted() const;

private:
    struct Mark {
        enum class State { open, exited, stopped };

        std::string body;
        Timestamp time;
        std::uint64_t run = 0;
        Timestamp opened;
        bool is_fresh = false;  // the tap preceded the first delivery
        bool is_expiry = false;
        State state = State::open;
        QueueName queue = {};
        std::vector<std::uint64_t> first = {};  // the run's first number of each priority
        std::string declaration = {};
        Inventory inventory = {};

        bool is_later_than(const Mark& other) const;
    };
    struct Run {
        Mark last;
        std::optional<Mark> contents = {};  // the last that lists all the queue's messages
        std::map<std::uint64_t, Mark> purges = {};
        const Run* previous = nullptr;
        const Run* next = nullptr;

        bool is_deleted() const;
    };

    void add_record(std::string_view body);
    void add_mark(const Mark& mark);
    void link_runs();
    std::optional<Timestamp> end_of(const Run& run) const;
    Timestamp proven_since(const Run& run) const;
    std::vector<const Mark*> removals_of(const Run& run) const;
    bool has_lost_window(const Run& run, const TappedDiscard& record) const;
    ClassicRemoval describe_discards(const Run& run, const DiscardSeries& series,
                                     Timestamp instant) const;
    bool keep_discards(std::uint64_t run, std::set<std::string>& bodies) const;
    static LoggedRemoval describe_removal(const Mark& mark);
    static std::vector<KeyRange> may_hold(const Run& run, std::size_t lane);
    static void assign_keys(const Run& run, std::size_t lane, std::vector<KeyRange> ranges,
                            KeysByRun& keys);

    UndoCursor cursor_;
    Timestamp time_;
    std::map<std::uint64_t, Run> runs_;
    std::map<std::uint64_t, std::map<std::uint64_t, TappedDiscard>> discards_;  // by run and number
    std::map<Timestamp, bool> starts_;  // of the writer, and whether the node never ran without it
    Timestamp damaged_until_;
};

}  // namespace hot_backup
