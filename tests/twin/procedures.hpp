// The procedures of RabbitMQ's guides to clustering, upgrades, feature flags and virtual hosts.
#pragma once

#include "tests/twin/script.hpp"

namespace twin {

Procedure reset_with_peer_discovery();
// All others. The last one migrates a cluster with Mnesia to Khepri, where the release does that.
std::vector<Procedure> other_procedures();

}  // namespace twin
