// Node image: captures a node's files and its metadata checkpoint at one point in time.
//
// docs/internals/consistency.md explains why it is exact and what each failure leaves behind.
#pragma once

#include "sidecar/backup/creation_log.hpp"
#include "sidecar/backup/pacer.hpp"
#include "sidecar/backup/pause_policy.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/capture/live_copy.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

namespace hot_backup {

// How far the copy is; `phase` names the pass.
using ImageListener =
    std::function<void(const std::string& phase, std::uint64_t done, std::uint64_t total)>;

// Whether the other nodes are ready: docs/internals/protocol.md, "Backups of a cluster".
struct Readiness {
    bool go = true;
    bool lock = false;  // whoever wants to change metadata has to wait for the stop
};

// What a try is told to, and asks. `before_stop` and `ready` may be empty.
struct ImageCalls {
    ImageListener listener;
    // Called before a try, when nothing is held yet; not for one that follows within seconds.
    std::function<void()> before_stop;
    // Called right before each try with what is left to copy; waits for a while. As long as the
    // answer is no, what is new is copied and the question asked again.
    std::function<Readiness(const Remainder& left)> ready;
    // Called before every attempt; again if the other nodes of a cluster were slow to get ready.
    std::function<void()> flush = [] {};
    // Called right after the successful pause.
    std::function<void()> after_stop = [] {};
};

struct Image {
    Checkpoint checkpoint;  // still active when take_image() returns
    Timestamp instant;
    CutSummary cut;
    std::optional<std::uint64_t> dead_letters_at_risk;  // as in Stop
    std::vector<std::string> warnings;
};

// Copies until little is left, then stops the node and takes the rest; again, if that was not to
// be had. Afterwards copy.take_entries() has the files. Throws Error: then there is no image, and
// the message says what kept it from becoming one. `log` is told what happens.
// `patience`: how long it waits for a node that is too busy for a stop.
// `pacer`: the one that the copy waits for before it stores a block.
Image take_image(Broker& broker, LiveCopy& copy, Pacer& pacer, const PausePolicy& policy,
                 std::chrono::milliseconds patience, const ImageCalls& calls, CreationLog& log);

}  // namespace hot_backup
