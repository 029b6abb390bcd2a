// Queue directory: what the checks of a classic queue's files share. A priority queue has one
// directory for each priority.
#pragma once

#include "sidecar/rabbitmq/salvage/classic_shutdown.hpp"
#include "sidecar/rabbitmq/salvage/findings.hpp"

namespace hot_backup::classic_salvage {

struct QueueDirectory {
    std::string path;
    std::optional<ShutdownState> shutdown = {};
    // As in `.queue_name`: with a zero byte and the priority after it in a priority queue.
    std::optional<std::string> name = {};
    bool name_is_derived = false;
    bool is_version_2 = false;
    // The index shows that messages have left the queue.
    bool has_acknowledgements = false;
    QueueLoss loss = {};

    // A queue removes a message from its store at once, but buffers the acknowledgement for its
    // index. So after a crash the index of a queue with consumers may name messages near its head
    // that are gone. `position` counts the unacknowledged entries before it.
    bool may_be_acknowledged(std::uint64_t position) const {
        constexpr std::uint64_t most_buffered = 4096;
        return !shutdown && has_acknowledgements && position < most_buffered;
    }
};

// "1 message", "2 messages".
inline std::string messages_text(std::uint64_t count) {
    return std::to_string(count) + (count == 1 ? " message" : " messages");
}

}  // namespace hot_backup::classic_salvage
