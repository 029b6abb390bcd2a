// Is an image what it claims to be? What its queues hold, against what the clients know.
//
// Let the broker be paused from `begin` to `end`. A message is *owed* if it was confirmed before
// `begin`, or seen in its queue before the backup began. Then:
//
// - an owed message whose acknowledgement was not sent until after `end` is in its queue, or it is
//   *lost*;
// - a message that is owed at the entry of a pipeline is in the first queue or in the second,
// unless
//   its acknowledgement was sent for the second one until `end`; or it is in *neither*. The one
//   exception is an at-most-once dead letter that reached its target after the backup began,
//   unless the backup claims to have validated its dead letters;
// - a message whose publishing began after `end` is not there; it would be from the *future*;
// - a message that was seen to be removed before the backup began is not there; it would be *back*.
//   So would one in an unobserved queue that was acknowledged long before `begin`;
// - each message is there once in a queue (*duplicate*), was published to that very queue
//   (*unknown*), is what was published (*damaged*) and survives a restart (*transient*).
//
// Between these lie messages that may be there or not: published and not confirmed, acknowledged a
// moment ago.
#pragma once

#include "tests/exactness/ledger.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace exactness {

struct Standstill {
    Time begin;
    Time end;
    Time backup_began = Time::min();  // the default is for an image that nothing was flushed for
    bool dead_letters_validated = false;
};

bool is_owed(const Record& record, const Standstill& standstill);

// Consumers of `from` publish to `to`, wait for the confirm and then acknowledge; or the broker
// dead-letters from one to the other.
struct Pipeline {
    QueueName from;
    QueueName to;
    bool at_most_once = false;
    // A booted image moves messages by itself, some for the second time: messages expire, and a
    // quorum queue repeats the dead lettering of the log entries that it applies again.
    bool runs_at_boot = false;
};

// The messages of each queue of an image; no ID: a damaged one.
using Messages = std::map<QueueName, std::vector<std::optional<std::uint64_t>>>;

// The broker keeps acknowledgements in its memory for a while before it writes them down, and a
// client's may wait in line before that: at a crash they are void.
inline constexpr std::chrono::seconds long_before{10};

enum class Fault { lost, neither, future, back, duplicate, unknown, damaged, transient };
const char* to_string(Fault fault);

struct Verdict {
    std::uint64_t checks = 0;  // messages that had to be there, found or not, and messages found
    std::map<Fault, std::uint64_t> faults;
    std::vector<std::string> examples;  // the first ones of the faults, for people
    // At-most-once dead letters between the beginning of the backup and the pause, and those of
    // them that are in neither queue, by source.
    std::uint64_t late_dead_letters = 0;
    std::map<QueueName, std::uint64_t> missed_dead_letters;

    std::uint64_t count(Fault fault) const;
    bool exact() const { return faults.empty(); }
};

Verdict judge(const std::map<QueueName, Records>& ledger, const std::vector<Pipeline>& pipelines,
              const Messages& messages, const Standstill& standstill);

}  // namespace exactness
