// Node access: finds the cookie and, if the local nodes use it, the TLS settings with which the
// command line connects to a node.
#pragma once

#include "erlang_port/node_connection.hpp"

#include <optional>
#include <string>

namespace hot_backup {

struct NodeCredentials {
    bool long_names = false;
    std::optional<std::string> cookie_file;  // none: the usual places
    std::optional<std::string> tls_file;     // in the format of -ssl_dist_optfile
};

// The TLS settings from --tls, or from the Erlang flags of rabbitmqctl (distribution_settings.hpp).
// Nothing if the nodes do not use TLS. Error usage: the file of --tls is invalid; unreachable: the
// configured options are.
std::optional<erlang::TlsOptions> tls_options(const NodeCredentials& credentials);

// How rabbitmqctl resolves host names here.
erlang::HostLookup host_lookup();

// The options for connecting to a node: through the port, if the plugin started this program.
// Throws as find_cookie() and tls_options() do.
erlang::NodeOptions node_access(const NodeCredentials& credentials, const std::string& node);
// The same on the loopback interface, so that no name server has to answer, and with a short
// timeout. Nothing for a node of another host. Error unreachable: it does not run.
std::optional<erlang::NodeOptions> local_node_access(const NodeCredentials& credentials,
                                                     const std::string& node);

// The Erlang nodes of this machine that may be brokers, without their host.
std::vector<std::string> possible_local_brokers();

}  // namespace hot_backup
