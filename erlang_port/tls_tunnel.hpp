// TLS tunnel: connects to nodes that use TLS distribution (`-proto_dist inet_tls`).
//
// libei and our framing support only plain sockets, so they get one end of a socket pair. A thread
// relays data between the other end and the node.
#pragma once

#include "erlang_port/tcp.hpp"
#include "erlang_port/tls_options.hpp"

#include <memory>
#include <string>

namespace erlang {

class TlsTunnel {
public:
    // `node` is connected to a node on `host`. Throws Error: unreachable if the handshake fails or
    // either certificate is rejected; failed if a file in `options` is unusable.
    TlsTunnel(const TlsOptions& options, const std::string& host, TcpSocket node,
              const Patience& patience);
    // Flushes pending data to the node, with a short timeout.
    ~TlsTunnel();
    TlsTunnel(const TlsTunnel&) = delete;
    TlsTunnel& operator=(const TlsTunnel&) = delete;

    // The unencrypted local socket, which is closed with the tunnel.
    int plain_end() const noexcept;

    // With TLS 1.3, a node rejects our certificate only after the handshake, and the tunnel then
    // closes. Throws Error (unreachable) if that has happened.
    void throw_if_rejected() const;

private:
    class Relay;
    std::unique_ptr<Relay> relay_;
};

}  // namespace erlang
