// Steady traffic: slow clients with default settings. Fast traffic fills a classic queue's write
// buffers, and publisher confirms and hibernation flush them; this traffic does none of that.
//
// Without confirms a client cannot tell what a queue holds. So each queue has one publisher and one
// consumer, which move in lockstep, and the live queue's length shows when it has processed a step.
#pragma once

#include "tests/exactness/clients.hpp"
#include "tests/exactness/verdict.hpp"

namespace exactness {

// The dead letter routes of that traffic.
std::vector<Pipeline> dead_letter_routes();

// A client as in clients.hpp. It declares its queues, then runs up to ten rounds a second, which
// `rounds` counts. The first round fills the queues without waiting for the gate. Later ones add
// one message to each queue and remove one.
void run_steady_traffic(const Surroundings& surroundings, std::atomic<std::uint64_t>& rounds,
                        std::stop_token stop);

}  // namespace exactness
