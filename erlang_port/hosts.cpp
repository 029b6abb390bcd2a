#include "erlang_port/hosts.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/name_services.hpp"
#include "sidecar/base/text.hpp"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <memory>

namespace erlang {
namespace {

Addresses first_of_each_family(const Addresses& addresses, bool prefer_ipv6) {
    Addresses chosen;
    for (const bool ipv6 : {prefer_ipv6, !prefer_ipv6}) {
        const auto first = std::ranges::find(addresses, ipv6, [](const std::string& address) {
            return address.find(':') != std::string::npos;
        });
        if (first != addresses.end()) {
            chosen.push_back(*first);
        }
    }
    return chosen;
}

// Returns the status of getaddrinfo().
int append_system_addresses(const std::string& host, Addresses& addresses) {
    hot_backup::use_own_name_services();
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const int status = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, ::freeaddrinfo);
    for (const auto* entry = found; entry != nullptr; entry = entry->ai_next) {
        std::array<char, NI_MAXHOST> numeric{};
        if (::getnameinfo(entry->ai_addr, entry->ai_addrlen, numeric.data(), NI_MAXHOST, nullptr, 0,
                          NI_NUMERICHOST) == 0) {
            addresses.emplace_back(numeric.data());
        }
    }
    return status;
}

}  // namespace

Addresses resolve_host(const std::string& host, const HostLookup& lookup) {
    const auto entry = lookup.hosts.find(hot_backup::to_ascii_lower(host));
    const auto listed = entry == lookup.hosts.end() ? Addresses() : entry->second;
    Addresses addresses;
    const int status =
        lookup.hosts_first && !listed.empty() ? 0 : append_system_addresses(host, addresses);
    addresses.insert(addresses.end(), listed.begin(), listed.end());
    if (addresses.empty()) {
        throw hot_backup::Error(hot_backup::ErrorCode::unreachable,
                                "cannot resolve host " + host + ": " + ::gai_strerror(status),
                                "Check the host in the node name, after the @ sign. If an inetrc "
                                "file defines it, set ERL_INETRC.");
    }
    return first_of_each_family(addresses, lookup.prefer_ipv6);
}

Addresses loopback_addresses(const HostLookup& lookup) {
    return first_of_each_family({"127.0.0.1", "::1"}, lookup.prefer_ipv6);
}

}  // namespace erlang
