// How a quorum queue moves messages between its ready messages and its consumers: the steps that
// the commands of fifo_commands.hpp are made of. Each throws UnsupportedQueue rather than guess.
#pragma once

#include "sidecar/rabbitmq/queue/fifo_state.hpp"

namespace hot_backup::fifo {

std::int64_t ready_count(const State& state);
void append_ready(State& state, const Entry& entry, int priority);
// Removes the next ready message, which must exist.
Entry take_ready(State& state);
// Keeps a message that leaves the queue, if dead lettering is at-least-once.
void dead_letter(State& state, const Entry& entry);
// Version 8: removes the expired messages at the front of each priority.
void expire_all_fronts(State& state);
// Drops the head while the queue is over its length limits.
void enforce_limits(State& state);
void append_delayed(State& state, const Entry& entry, std::int64_t time);
// Version 8: moves a delayed message behind the returned ones.
void retry(State& state, RetryKey key);

// Delivers one message to the next consumer with credit, and returns the delivery's ID.
std::optional<std::int64_t> deliver_one(State& state);
// Delivers all messages that were deferred with these tokens, or none if the consumer lacks credit.
void deliver_deferred(State& state, const ConsumerKey& key, const std::vector<std::string>& tokens);
// The last step of nearly every command: makes all possible deliveries, then enforces the limits.
void deliver_all(State& state);

void add_credit(const State& state, Consumer& consumer, std::int64_t amount);
void enter_service_queue(State& state, const ConsumerKey& key);
// After a change of a consumer: it ends, yields to one of higher priority, or waits for messages.
void update_consumer(State& state, const ConsumerKey& key);
std::optional<ConsumerKey> active_consumer(const State& state);
void activate_next_consumer(State& state);
void add_waiting(State& state, const ConsumerKey& key, Consumer consumer);

struct ReturnTerms {
    bool failed = false;
    Annotations annotations = {};
    std::optional<std::int64_t> delivery_time = {};  // asked for by the consumer
    std::optional<std::string> deferral_token = {};
};
// IDs that the consumer does not hold are ignored.
void return_messages(State& state, const ConsumerKey& key, const std::vector<std::int64_t>& ids,
                     const ReturnTerms& terms);
void return_all(State& state, const ConsumerKey& key, bool failed);
// How often each message can be returned before the delivery limit discards one, even after an
// upgrade. `never` if it discards none.
std::int64_t spare_returns(const State& state);

// Up to version 5 RabbitMQ walks maps in their internal order, which is a hash beyond 32 keys.
void require_ordered_map(const State& state, std::size_t keys);
// The same for a walk that only returns the messages with these indexes, which a state may allow.
void note_return_by_map(State& state, std::size_t keys, const std::vector<std::uint64_t>& indexes);

inline constexpr const char* unknown_order = "its order depends on an Erlang hash function";

}  // namespace hot_backup::fifo
