// Lets libei perform its handshake on a connected socket. Its own sockets support neither IPv6 nor
// TLS.
#pragma once

#include <ei.h>

#include <string>

namespace erlang {

struct HandshakeSocket {
    int fd = -1;          // libei does not close it
    bool in_tls = false;  // the handshake then has longer headers
    std::string first_bytes = {};
    // The cookie is first used in the reply to the node's challenge.
    bool answered_challenge = false;

    // Whether the peer answered with a TLS alert record.
    bool received_tls_alert() const { return first_bytes == "\x15\x03"; }
};

// Callbacks for ei_connect_xinit_ussi(). The setup context must point to a HandshakeSocket.
ei_socket_callbacks& connected_socket() noexcept;

}  // namespace erlang
