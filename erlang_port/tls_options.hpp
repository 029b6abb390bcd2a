// TLS options: what the client's options of Erlang's TLS distribution mean. Files are in PEM
// format.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace erlang {

// A client certificate.
struct TlsIdentity {
    std::string certificate;
    std::string key = {};       // empty: in the certificate's file
    std::string password = {};  // decrypts the key

    bool operator==(const TlsIdentity&) const = default;
};

// Which of the node's certificates need a revocation list that does not name them.
enum class RevocationCheck { none, best_effort, peer, chain };

struct TlsOptions {
    std::vector<TlsIdentity> identities = {};  // the preferred one first
    // A file of CAs. They also complete the chain of the client certificate.
    std::string authorities = {};
    // Sent to the node, and expected in its certificate. None: the node's host. Empty: no name.
    std::optional<std::string> server_name = {};
    bool allows_tls_1_2 = true;
    bool allows_tls_1_3 = true;

    // Whether the node's certificate is verified. The remaining options say how.
    bool verifies = true;
    int depth = 10;  // the most intermediate CAs
    bool allows_wildcards = false;
    bool trusts_intermediates = false;  // among `authorities`, without their root
    RevocationCheck revocation = RevocationCheck::none;
    std::string revocation_directory = {};  // with the lists as HASH.r0, HASH.r1 and so on
};

}  // namespace erlang
