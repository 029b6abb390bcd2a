// Times each command once, on the node of the benchmark `page`.
#pragma once

#include "tests/harness/broker.hpp"

#include <chrono>
#include <string>

namespace bench {

// `backup` is an old one, which is deleted at the end. A command is stopped at `limit`.
void time_commands(const harness::Broker& broker, const std::string& backup,
                   std::chrono::seconds limit);

}  // namespace bench
