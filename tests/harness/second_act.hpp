// The second act, with which every recovery ends: the broker must be able to survive the next
// accident. It gets traffic, a scheduled round, a purge, `undo`, and a restore from its copy.
#pragma once

#include "tests/harness/broker.hpp"

#include <string>
#include <vector>

namespace harness {

struct SecondAct {
    // In vhost /, and declared if they are missing. Name queues that went through the recovery.
    std::string quorum_queue = "second.quorum";
    std::string classic_queue = "second.classic";
    // The other members' copies, if each has a destination of its own.
    std::vector<std::string> other_copies = {};
};

// Empties those queues. Turns on the undo log, and gives the broker a schedule and a copy unless it
// has them. Throws Error with the output of the step that fails.
void second_act(const Broker& broker, const SecondAct& act = {});

}  // namespace harness
