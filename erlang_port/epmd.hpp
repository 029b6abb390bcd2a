// Erlang's port mapper: which TCP port a node of a host listens on.
#pragma once

#include "erlang_port/tcp.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace erlang {

// Asks the epmd of `host`, on the port that ERL_EPMD_PORT names (4369 without it), for the node
// `name` (the part before the @). Throws Error (unreachable): epmd does not run or does not answer,
// or it knows no such node, and then tells which nodes it knows. Calls `interrupt` often while it
// waits, which throws to end the wait.
std::uint16_t epmd_port_of(const std::string& name, const std::string& host,
                           const Addresses& addresses, Clock::time_point deadline,
                           const std::function<void()>& interrupt = {});

// Whether that epmd knows the node; where none listens at all, there is no node. Throws Error
// (unreachable) when nobody can tell.
bool is_registered(const std::string& name, const std::string& host, const Addresses& addresses,
                   Clock::time_point deadline, const std::function<void()>& interrupt = {});

// The nodes of this machine's epmd, without their host; none if no epmd listens. Throws as above.
std::vector<std::string> local_node_names(Clock::time_point deadline,
                                          const std::function<void()>& interrupt = {});

}  // namespace erlang
