// Member replay: replays a quorum queue's log from the undo spool's links up to a purge or a
// deletion, and writes its removal file.
#pragma once

#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/undo/sweep/linked_ra_system.hpp"
#include "sidecar/undo/sweep/live_spool.hpp"

namespace hot_backup {

class MemberReplay {
public:
    // The system outlives it.
    MemberReplay(LinkedRaSystem& system, std::string uid, std::string config,
                 std::string declaration)
        : system_(system),
          uid_(std::move(uid)),
          config_(std::move(config)),
          declaration_(std::move(declaration)) {}

    // Completes `removal` from its entry; the positions of successive calls ascend. The file gets
    // the messages from `new_since` on, as far as they fit into `room` bytes. Returns false for the
    // purge of an empty queue. Throws Error, also at a hole in the log.
    bool write_removal(LoggedRemoval removal, Timestamp new_since, std::uint64_t room,
                       SpoolReplacement& file);

private:
    const fifo::State& state_before(std::uint64_t index);

    LinkedRaSystem& system_;
    std::string uid_;
    std::string config_;
    std::string declaration_;
    MergedLog log_;
    std::optional<fifo::State> state_;
};

}  // namespace hot_backup
