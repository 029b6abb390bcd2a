// Node access: finds the cookie and, if the local nodes use it, the TLS settings with which the
// command line connects to a node.
#pragma once

#include "erlang_port/node_connection.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

struct NodeCredentials {
    bool long_names = false;
    std::optional<std::string> cookie_file;  // none: the usual places
    std::optional<std::string> tls_file;     // as a node has it for -ssl_dist_optfile
};

// From --tls; else from the file that RabbitMQ's environment here names with -ssl_dist_optfile.
// None: the nodes talk plainly. Error usage: --tls names a file that is no such one.
std::optional<erlang::TlsOptions> tls_options(const NodeCredentials& credentials);

// What connects to a node. Errors as of find_cookie() and tls_options().
erlang::NodeOptions node_access(const NodeCredentials& credentials, const std::string& node);
// The same on the loopback interface, so that no name server has to answer, and with a short
// timeout. Nothing for a node of another host. Error unreachable: it does not run.
std::optional<erlang::NodeOptions> local_node_access(const NodeCredentials& credentials,
                                                     const std::string& node);

// ---- Of one text --------------------------------------------------------------------------------

// Which file arguments of `erl` name with -ssl_dist_optfile, in a script or a variable. Empty: none
// that -proto_dist inet_tls makes count.
std::string tls_file_in(std::string_view script);
// What a client needs of such a file. Erlang looks at the node's certificate only when told to.
erlang::TlsOptions parse_tls_options(std::string_view erlang_text);

}  // namespace hot_backup
