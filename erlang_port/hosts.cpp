#include "erlang_port/hosts.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <memory>

namespace erlang {
namespace {

Addresses first_of_each_family(const Addresses& addresses, bool prefer_ipv6) {
    Addresses chosen;
    for (const bool ipv6 : {prefer_ipv6, !prefer_ipv6}) {
        const auto first = std::ranges::find(
            addresses, ipv6, [](const std::string& address) { return address.contains(':'); });
        if (first != addresses.end()) {
            chosen.push_back(*first);
        }
    }
    return chosen;
}

// Returns the status of getaddrinfo().
int append_system_addresses(const std::string& host, Addresses& addresses) {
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
    addresses.append_range(listed);
    if (addresses.empty()) {
        throw hot_backup::Error(hot_backup::ErrorCode::unreachable,
                                "cannot resolve host " + host + ": " + ::gai_strerror(status),
                                "Check the host in the node name, after the @ sign. It must be in "
                                "/etc/hosts, in the DNS, or in the file that ERL_INETRC names.");
    }
    return first_of_each_family(addresses, lookup.prefer_ipv6);
}

Addresses loopback_addresses(const HostLookup& lookup) {
    return first_of_each_family({"127.0.0.1", "::1"}, lookup.prefer_ipv6);
}

std::string this_host() {
    std::array<char, HOST_NAME_MAX + 1> name{};
    ::gethostname(name.data(), name.size() - 1);
    return name.data();
}

std::string short_host_name(const std::string& host) {
    return host.substr(0, host.find('.'));
}

bool is_own_host(const std::string& host) {
    const auto name = hot_backup::to_ascii_lower(host);
    const auto own = hot_backup::to_ascii_lower(this_host());
    return name == "localhost" || name == own || name == short_host_name(own);
}

Addresses epmd_addresses(const std::string& host, const HostLookup& lookup) {
    return is_own_host(host) ? loopback_addresses(lookup) : resolve_host(host, lookup);
}

}  // namespace erlang
