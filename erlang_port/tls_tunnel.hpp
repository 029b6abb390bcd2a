// The way to nodes that talk over TLS (`-proto_dist inet_tls`).
//
// libei and our frames know plain sockets only. So they get one end of a pair of them, and a thread
// carries everything between the other end and the node.
#pragma once

#include "erlang_port/tcp.hpp"

#include <memory>
#include <string>

namespace erlang {

// What a node has for -ssl_dist_optfile, as far as a client needs it. Files in PEM; empty: none.
struct TlsOptions {
    std::string certificate;  // shown to the node
    std::string key;          // of that; empty: in the same file
    std::string password;     // of the key
    std::string authorities;  // that sign the node's certificate; empty: it is not looked at
};

class TlsTunnel {
public:
    // Throws Error (unreachable) when the node cannot be reached so, or shows a certificate that
    // counts for nothing; failed when a file of ours is no good. `host` is what the certificate has
    // to be made for.
    TlsTunnel(const TlsOptions& options, const std::string& host, const Endpoint& endpoint,
              const Patience& patience);
    // What was written to our end before goes to the node, if that takes it soon.
    ~TlsTunnel();
    TlsTunnel(const TlsTunnel&) = delete;
    TlsTunnel& operator=(const TlsTunnel&) = delete;

    // Our end, which is closed with the tunnel.
    int plain_end() const noexcept;

private:
    class Relay;
    std::unique_ptr<Relay> relay_;
};

}  // namespace erlang
