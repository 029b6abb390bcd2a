// The state of a quorum queue (RabbitMQ's state machine rabbit_fifo, versions 2 to 9), reduced to
// what decides which messages it has, and in which order. A message is known by the index of the
// log entry that holds it.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace hot_backup::fifo {

inline constexpr std::int64_t oldest_version = 2;
inline constexpr std::int64_t newest_version = 9;
inline constexpr int normal_priority = 4;
inline constexpr int high_priority = 9;
inline constexpr int highest_priority = 31;
inline constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();
inline constexpr std::int64_t default_consumer_timeout = 1'800'000;
// A message's return and failure counters saturate at this value.
inline constexpr std::int64_t highest_count = std::numeric_limits<std::uint16_t>::max();

struct Entry {
    std::uint64_t index = 0;
    std::int64_t expiry = never;
    std::uint32_t size = 0;
    std::uint16_t returns = 0;
    std::uint16_t failures = 0;
};
using Entries = std::deque<Entry>;

// Annotations that consumers have added to a message: keys and values as external terms.
using Annotations = std::map<std::string, std::string>;

// An Erlang process ID, which compares in Erlang's term order.
struct Pid {
    std::uint64_t serial = 0;
    std::uint64_t number = 0;
    std::string node;
    std::uint64_t creation = 0;
    auto operator<=>(const Pid&) const = default;
};

struct ConsumerId {
    std::string tag;
    Pid pid;
    auto operator<=>(const ConsumerId&) const = default;
};

// From version 4 on, the index of the consumer's checkout.
using ConsumerKey = std::variant<std::uint64_t, ConsumerId>;

struct Delivery {
    Entry entry;
    std::int64_t deadline = never;
};

struct Subscription {
    ConsumerId id;
    std::int64_t priority = 0;
    bool lasting = false;  // false: it ends when its credit is spent and all is settled
    std::optional<std::int64_t> prefetch = {};  // none: it grants credit by commands
    bool serial_numbers = false;                // its delivery count wraps at 32 bits
    std::int64_t timeout = default_consumer_timeout;
};

struct Consumer {
    // `suspected`, in version 8: it was reported disconnected again during its grace period. It
    // then keeps its messages, and neither the timer nor the return of its node changes that.
    enum class Status { up, cancelled, quiescing, suspected };
    enum class Hold { none, disconnected, timed_out };

    Subscription subscription;
    Status status = Status::up;
    Hold hold = Hold::none;
    std::int64_t credit = 0;
    std::int64_t delivery_count = 0;
    std::int64_t next_id = 0;
    std::map<std::int64_t, Delivery> deliveries = {};
    std::set<std::int64_t> timed_out = {};

    bool is_up() const noexcept { return status == Status::up && hold == Hold::none; }
};

struct DelayedRetry {
    bool of_failed = false;
    bool of_returned = false;
    std::int64_t shortest = 0;
    std::int64_t longest = 0;
};

struct Settings {
    std::optional<std::int64_t> max_length;
    std::optional<std::int64_t> max_bytes;
    std::optional<std::int64_t> delivery_limit;
    std::optional<std::int64_t> message_ttl;
    bool drop_head = true;
    bool single_active = false;
    bool at_least_once = false;
    DelayedRetry retry;
    // Only at most once: otherwise the state machine does not know them.
    std::optional<std::string> dead_letter_exchange = {};
    std::optional<std::string> dead_letter_key = {};
    std::optional<std::int64_t> expires = {};
};

enum class Limit { length, ttl, deliveries };

// At-least-once dead letters, which are kept until the target queue has confirmed them.
struct DeadLetters {
    Entries waiting;
    std::map<std::int64_t, Entry> forwarded;
    std::int64_t prefetch = 0;
    std::int64_t next_id = 0;
};

using RetryKey = std::pair<std::int64_t, std::uint64_t>;  // the time, and the entry's index

struct State {
    std::int64_t version = 0;
    std::uint64_t index = 0;  // of the last entry applied
    std::int64_t now = 0;     // its time
    Settings settings;

    Entries returned;                              // delivered before all others
    std::map<int, Entries, std::greater<>> ready;  // by priority; none is empty
    std::int64_t turn = 0;                         // versions 4 to 7 alternate two priorities
    std::int64_t ready_bytes = 0;                  // including delayed ones
    bool exact_sizes = true;
    std::map<RetryKey, Entry> delayed;
    std::optional<RetryKey> next_retry;
    // The delayed messages that a consumer can claim early with a deferral token, oldest first.
    // Tokens are external terms.
    std::map<std::string, std::vector<RetryKey>> deferred;
    std::map<RetryKey, std::string> deferral_tokens;  // the reverse of `deferred`
    DeadLetters dead_letters;
    // The indexes of the messages that a limit took from the queue during the last entry.
    std::map<Limit, std::vector<std::uint64_t>> discarded;
    std::map<std::uint64_t, Annotations> annotations;  // by index

    std::map<Pid, std::int64_t> publishers;  // the next sequence number of each
    std::map<ConsumerKey, Consumer> consumers;
    std::vector<std::pair<ConsumerKey, Consumer>> waiting;  // to become the single active one
    // Consumers with credit, by priority and then arrival.
    std::deque<std::pair<std::int64_t, ConsumerKey>> service_queue;
    // The last message that a basic.get took without the need for an acknowledgement.
    std::optional<Entry> fetched;
    std::int64_t last_used = 0;  // when it was created, or last had a consumer or a basic.get

    // Whether the replay goes on when RabbitMQ returns messages in the order of a hash.
    bool allows_shuffle = false;
    std::set<std::uint64_t> shuffled;  // their indexes; each may stand for any other
};

// What the shuffled messages leave unknown about a selection of a state's messages.
enum class Shuffle : std::uint8_t { none, order, members };

}  // namespace hot_backup::fifo
