// The commands in a quorum queue's log, applied as RabbitMQ's state machine applies them.
#pragma once

#include "sidecar/rabbitmq/queue/expiry_times.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"

namespace hot_backup::fifo {

// The state of a new queue with this Ra `config`. Throws like apply_entry().
State initial_state(TermView config);

// Throws UnsupportedQueue for an unknown command or version, and where the log contradicts the
// state; Error for a term of an unknown shape.
void apply_entry(State& state, std::uint64_t index, TermView entry);

// The leader's clock, in milliseconds since 1970. A forced change of the members, as by
// `recover-cluster`, is written without a leader and has no time. It does not affect the messages.
std::optional<std::int64_t> time_of(TermView entry);
// The same for an entry that is known to be a command, such as one with a message.
std::int64_t time_of_command(TermView entry);

// The time of the entry at `index`, or else of the next one that has a time, so that no earlier
// entry is later. Returns `end` if a hole or the end of the log comes first.
template <class Log>
std::int64_t time_at(const Log& log, std::uint64_t index, std::int64_t end) {
    for (; log.has(index); ++index) {
        if (const auto time = time_of(TermView::of_message(log.read(index)))) {
            return *time;
        }
    }
    return end;
}

bool is_deletion(TermView entry);
// The log has no reason for a deletion. It is an expiry if the queue's `expires` had run out.
bool is_expiry(const State& state, TermView entry);
bool is_purge(TermView entry);
// What an entry means for the queue's limits, as far as it shows without a replay. An entry returns
// each message at most once. A failed message brings a delivery count from another queue.
enum class Effect { other, configures, expires, may_return, adds_failed_message };
Effect effect_of(TermView entry);
// Throws UnsupportedQueue if the entry switches to an unknown machine version.
void require_known_version(TermView entry);

// A publisher's attempt to enqueue a message. The queue accepts only its next sequence number.
struct Publication {
    std::optional<Pid> publisher;  // none: untracked, and always accepted
    std::int64_t sequence = 0;
};
bool is_publication(TermView command);
// Nothing for any other command. `reply` follows the command in its entry.
std::optional<Publication> publication_in(TermView command, TermView reply);

// The stored message in an entry that enqueued one.
TermView message_in(TermView entry);

// A queue's outstanding messages in delivery order, starting with the unacknowledged ones.
struct Backlog {
    std::vector<std::uint64_t> indexes;
    std::uint64_t ready_begin = 0;
    std::uint64_t delayed_begin = 0;
    std::uint64_t dead_letters_begin = 0;
    ExpiryTimes expiries;  // by position
};
Backlog backlog_of(const State& state);

Shuffle shuffle_among(const State& state, const std::vector<std::uint64_t>& indexes);

}  // namespace hot_backup::fifo
