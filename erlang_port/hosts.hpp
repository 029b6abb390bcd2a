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

// The kernel's name of this machine.
std::string this_host();

// The part before the first dot.
std::string short_host_name(const std::string& host);

// Whether `host` is localhost or this machine's name, with or without its domain. The same short
// name in another domain is another machine.
bool is_own_host(const std::string& host);

// Where the epmd of `host` listens. That of this machine always listens on loopback, so its name is
// not resolved: the name server may be down, or only a name service module may know the name.
// Throws as resolve_host().
Addresses epmd_addresses(const std::string& host, const HostLookup& lookup);

}  // namespace erlang
