// Connections to nodes through the port of a command that the plugin started:
// docs/internals/protocol.md, "The shared port".
#pragma once

#include "erlang_port/channel.hpp"

#include <memory>
#include <string>
#include <thread>

namespace erlang {

// Set by the plugin for each command that it starts. SharedPort removes it.
inline constexpr const char* port_offer_variable = "HOT_BACKUP_PORT_NODE";

// If the plugin offers its port, takes over standard input and output and relays them, so that the
// command uses both as usual. Otherwise does nothing. main() creates one, before any other thread.
class SharedPort {
public:
    SharedPort();
    // Sends the remaining output and waits for the plugin to close its ends of the channels.
    ~SharedPort();
    SharedPort(const SharedPort&) = delete;
    SharedPort& operator=(const SharedPort&) = delete;

private:
    std::thread output_relay_;
};

// Whether the plugin started the program, directly or through a wrapper.
bool is_run_by_plugin();

// Whether this node started the program and shares its port.
bool is_port_owner(const std::string& node);

// A new channel, or null without a shared port. Different threads may use different channels.
std::unique_ptr<Channel> open_port_channel();

}  // namespace erlang
