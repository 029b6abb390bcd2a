// Decodes the terms of rabbit_fifo. All throw Error for a term of an unknown shape.
#pragma once

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/queue/fifo_state.hpp"

namespace hot_backup::fifo {

using erlang::TermView;

Pid decode_pid(TermView pid);
ConsumerId decode_consumer_id(TermView id);
ConsumerKey decode_consumer_key(TermView key);
Settings decode_settings(TermView config, std::int64_t version);
Annotations decode_annotations(TermView map);
// Nothing for `undefined`, or a key that is absent.
std::optional<std::int64_t> optional_integer(std::optional<TermView> term);
std::uint16_t capped_count(std::int64_t count);

// Also records the header's annotations in `state`.
Entry decode_entry(std::uint64_t index, TermView header, State& state);

// The state in a snapshot or a checkpoint.
State decode_state(TermView saved, std::int64_t version, std::uint64_t index);

// The fields of a stored message that affect the queue's state machine.
struct MessageFacts {
    std::optional<std::int64_t> priority;
    std::optional<std::int64_t> ttl;
    std::int64_t delivery_count = 0;
    std::optional<std::int64_t> delivery_time = {};
};
MessageFacts facts_of(TermView message);
// The size that counts against max-length-bytes; nothing if it is not known.
std::optional<std::int64_t> counted_size(TermView message, std::int64_t version);

}  // namespace hot_backup::fifo
