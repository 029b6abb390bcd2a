// Reading scene: interleaved traffic, two accidents, and every command that reads their backups.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/process.hpp"

#include <functional>
#include <string>
#include <vector>

namespace reading {

using Words = std::vector<std::string>;

struct Traffic {
    // Each has six queues: classic and quorum, without a log, with the undo log, and with both
    // logs.
    std::size_t groups = 0;
    std::size_t messages = 0;   // in each queue; even
    std::size_t body_size = 0;  // over 4 kB, so that classic queues use the shared store
    bool compresses = false;

    std::size_t all_messages() const noexcept { return 6 * groups * messages; }
    std::size_t bytes() const noexcept { return all_messages() * body_size; }
};

// Runs the program with these arguments, and records its cost under `name`.
using Meter = std::function<harness::Result(const std::string& name, const Words& arguments,
                                            const harness::ProcessOptions& options)>;

// For the nodes whose backups are read.
std::string scene_configuration();

void skip_without_logs();

// Checks that each command has done its work. Afterwards, the brokers can play another scene.
void play_scene(const harness::Broker& source, const harness::Broker& standby, Traffic traffic,
                Meter meter);

}  // namespace reading
