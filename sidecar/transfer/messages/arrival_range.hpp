// Arrival range: the earliest and the latest time at which a broker first received some messages.
// A restore keeps that time, so a message outside the range is none of them.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

#include <algorithm>
#include <cstdint>

namespace hot_backup {

// It is empty at first. The times are as in Message::received.
struct ArrivalRange {
    std::uint64_t first = UINT64_MAX;
    std::uint64_t last = 0;

    bool operator==(const ArrivalRange&) const = default;

    static ArrivalRange unknown() { return {0, UINT64_MAX}; }

    void add(const Message& message) {
        first = std::min(first, message.received.value_or(0));
        last = std::max(last, message.received.value_or(UINT64_MAX));
    }

    bool may_contain(const Message& message) const {
        return first <= message.received.value_or(last) && message.received.value_or(first) <= last;
    }
};

}  // namespace hot_backup
