// TLS tunnel: connects to nodes that use TLS distribution (`-proto_dist inet_tls`).
//
// libei and our framing support only plain sockets, so they get one end of a socket pair. A thread
// relays data between the other end and the node.
#pragma once

#include "erlang_port/tcp.hpp"

#include <memory>
#include <string>

namespace erlang {

// The client options of a node's -ssl_dist_optfile. Files are in PEM format; empty means none.
struct TlsOptions {
    std::string certificate;  // the client certificate
    std::string key;          // its private key; empty: in the certificate's file
    std::string password;     // decrypts the key
    std::string authorities;  // CAs for the node's certificate; empty: no verification
};

class TlsTunnel {
public:
    // The node's certificate must be issued for `host`. Throws Error: unreachable if the TLS
    // connection fails or that certificate is rejected; failed if a file in `options` is unusable.
    TlsTunnel(const TlsOptions& options, const std::string& host, const Endpoint& endpoint,
              const Patience& patience);
    // Flushes pending data to the node, with a short timeout.
    ~TlsTunnel();
    TlsTunnel(const TlsTunnel&) = delete;
    TlsTunnel& operator=(const TlsTunnel&) = delete;

    // The unencrypted local socket, which is closed with the tunnel.
    int plain_end() const noexcept;

private:
    class Relay;
    std::unique_ptr<Relay> relay_;
};

}  // namespace erlang
