// Host name resolution for Erlang distribution, over IPv4 and IPv6.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace erlang {

// Numeric addresses of one host, in the order in which they are tried.
using Addresses = std::vector<std::string>;

// Erlang's own resolver configuration.
struct HostLookup {
    bool prefer_ipv6 = false;
    std::map<std::string, Addresses> hosts = {};  // from an inetrc file, by lower-case name
    bool hosts_first = false;                     // otherwise the system's resolver has precedence
};

// Like Erlang, uses only the first address of each family. Throws Error (unreachable) if there is
// none.
Addresses resolve_host(const std::string& host, const HostLookup& lookup = {});

Addresses loopback_addresses(const HostLookup& lookup = {});

}  // namespace erlang
