// Log follower: the messages that entered one quorum queue in a period, consumed or not, from the
// Raft entries that successive backups still have. Each message is given once, in the order of the
// log.
//
// Coverage is proven by the indexes: any entry that no member has is part of a gap. Memory grows
// with the number of publishers and gaps, not with the messages.
#pragma once

#include "sidecar/base/interval_set.hpp"
#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/queue/merged_log.hpp"

namespace hot_backup {

class LogFollower {
public:
    // In milliseconds since 1970; both included.
    struct Interval {
        std::int64_t from = 0;
        std::int64_t to = fifo::never;
    };
    using ReportGap = std::function<void(Interval, const std::string& cause)>;
    // The queue in one backup.
    struct View {
        MergedLog log;
        std::int64_t instant = 0;
        // Sorted indexes of the backlog, if older messages are wanted. None: the queue was deleted.
        std::optional<std::vector<std::uint64_t>> waiting;
    };
    struct Logged {
        std::uint64_t index = 0;
        std::string term;  // as in StoredForm
        std::optional<fifo::Pid> publisher = {};
        std::int64_t time = 0;
    };

    // `covered_until`: nothing is missing before this time. None: before the oldest entry.
    LogFollower(Interval period, std::optional<std::int64_t> covered_until, ReportGap report)
        : period_(period), covered_until_(covered_until), report_(std::move(report)) {}

    // Resumes after `state`; call it before the first view. `is_given`: the caller provides the
    // messages of that state.
    void start_at(const fifo::State& state, bool is_given);
    // The last index that was read or is in a gap.
    std::uint64_t position() const noexcept { return visited_; }
    std::uint64_t highest_term() const noexcept { return highest_term_; }

    // The logs are used until next() returns nothing.
    void begin(View view);
    // First the waiting messages that are older than the period. After an Error, the next call
    // continues after the entry that caused it.
    std::optional<Logged> next();

private:
    struct Publisher {
        IntervalSet accepted;
        // The value of `holes_` when the publisher's first message was accepted.
        std::optional<std::uint64_t> known_since = {};
    };

    bool has(std::uint64_t index) const { return view_.log.has(index); }
    erlang::TermView read(std::uint64_t index) const;
    void rewind_replaced();
    std::optional<Logged> next_waiting();
    std::optional<Logged> visit(std::uint64_t index);
    bool adds_message(erlang::TermView entry, std::optional<fifo::Pid>& publisher);
    bool accept(const fifo::Publication& publication);
    void finish();
    void skip_to(std::uint64_t index, std::int64_t time);
    void report_gap(std::int64_t end, const std::string& cause);

    Interval period_;
    std::optional<std::int64_t> covered_until_;
    ReportGap report_;
    std::uint64_t visited_ = 0;
    std::uint64_t highest_term_ = 0;
    std::int64_t newest_time_ = 0;
    std::map<std::uint64_t, std::uint64_t> terms_;  // of the visited entries, by their first index
    std::uint64_t holes_ = 0;
    std::map<fifo::Pid, Publisher> publishers_;
    IntervalSet given_;  // the entries whose message, if any, has been given
    bool ended_ = false;

    View view_;
    std::uint64_t attempted_ = 0;  // ahead of `visited_` after an Error
    std::size_t next_waiting_ = 0;
};

}  // namespace hot_backup
