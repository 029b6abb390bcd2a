// TLS settings: interprets the client's options of inter-node TLS as Erlang does (ssl_dist_sup and
// inet_tls_dist), without running the funs among them.
#pragma once

#include "erlang_port/tls_options.hpp"

#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

// `file_text` is the content of -ssl_dist_optfile, or empty. The `flags` of -ssl_dist_opt, such as
// client_certfile, count only if it has no options for the client. Error failed: an option that
// decides whom to trust or how to authenticate is invalid, or only Erlang can compute it.
erlang::TlsOptions client_tls_options(std::string_view file_text,
                                      const std::map<std::string, std::string>& flags = {});

}  // namespace hot_backup
