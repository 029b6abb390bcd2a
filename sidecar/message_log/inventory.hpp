// Inventory: the messages that a logged classic queue held at one time, by the sequence numbers
// that the queue gave them. docs/internals/protocol.md, "Message log".
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace hot_backup {

// A key, as in QueueContents::key(), has the lane above these bits of the sequence number.
inline constexpr unsigned lane_shift = 56;

// The unacknowledged ones among a queue's messages.
struct HeldMessages {
    std::uint64_t count = 0;
    std::uint64_t end = 0;  // the position after the last of them, in queue order
};

struct Inventory {
    enum class Kind { backlog, purge, deletion };  // the last two were taken just before the event
    struct Range {
        std::uint64_t first = 0;
        std::uint64_t end = 0;

        bool contains(std::uint64_t number) const noexcept {
            return first <= number && number < end;
        }
    };
    // One priority.
    struct Lane {
        std::uint64_t next = 0;
        std::uint64_t threshold = 0;  // lower numbers are from before a restart
        std::uint64_t persistent = 0;
        // The ready messages that are only on disk. Below `threshold`, the range may have holes.
        std::uint64_t tail_count = 0;
        Range tail = {};
        std::vector<Range> others = {};  // ascending; a purge leaves the unacknowledged ones out
        std::vector<Range> unacknowledged = {};  // ascending; part of `others`

        // The ranges whose numbers all are in the queue, in ascending order.
        std::vector<Range> certain() const;
        // The part of the tail that has holes, and how many of its numbers are in the queue.
        Range possible() const;
        std::uint64_t possible_count() const;
    };

    std::uint64_t count = 0;  // of the run's messages so far
    Timestamp time = {};
    Kind kind = Kind::backlog;
    std::vector<Lane> lanes = {};  // in delivery order; none: the contents were not recorded

    std::uint64_t messages() const;
    HeldMessages held() const;
    bool has_transient() const;  // of a backlog
};

// Error failed: the bytes are not an inventory.
Inventory parse_inventory(std::string_view bytes);

}  // namespace hot_backup
