// TLS context: sets up OpenSSL to authenticate and verify as Erlang does. Private to erlang_port.
#pragma once

#include "erlang_port/tls_options.hpp"

#include <openssl/ssl.h>

#include <memory>

namespace erlang {

using TlsContext = std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)>;

// Throws Error (failed) if a file in `options` is unusable.
TlsContext make_tls_context(const TlsOptions& options);

// `name` is a host name or an address. The context does not check it, because the rules depend on
// the certificate.
bool is_issued_for(const std::string& name, X509* certificate, const TlsOptions& options);

// For a code of OpenSSL's error queue. A connection that just ends leaves 0.
std::string tls_error_text(unsigned long code);
// Why the last call of OpenSSL in this thread failed. Empties the error queue.
std::string take_tls_error();

}  // namespace erlang
