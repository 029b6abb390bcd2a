// Backlog estimate: follows a quorum queue's messages where its Raft log cannot be replayed,
// because entries are missing. Acknowledgements then no longer say which message they mean.
//
// A message counts as gone only if
// - consumers have emptied the queue since it arrived, or
// - the queue has no priorities, and consumers have got more than 100 messages past it. They
//   acknowledge out of order, but rarely by more than that.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

namespace hot_backup {

// Calls follow the order of the log.
class BacklogEstimate {
public:
    // A message whose entry survives.
    void add(std::uint64_t index);
    // At most this many messages arrived in a hole.
    void add_unknown(std::uint64_t messages) { arrived_ += messages; }
    // At least this many messages were consumed.
    void consume(std::uint64_t messages);
    void purge() { consume(arrived_); }
    void note_priorities() { has_priorities_ = true; }

    // The indexes of the messages that may still be there, in their order of arrival.
    std::vector<std::uint64_t> remaining() const;

private:
    struct Arrival {
        std::uint64_t index = 0;
        std::uint64_t rank = 0;  // how many arrived before it
    };

    std::deque<Arrival> arrivals_;  // since the queue was last empty
    std::uint64_t arrived_ = 0;
    std::uint64_t consumed_ = 0;
    bool has_priorities_ = false;
};

}  // namespace hot_backup
