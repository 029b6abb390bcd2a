// Reads the hosts that an Erlang inetrc file defines: {host, Address, Names}, {hosts_file, File}
// and {file, hosts, File}. Its name servers are not used.
#pragma once

#include "erlang_port/hosts.hpp"

#include <string_view>

namespace hot_backup {

// Like Erlang, ignores a file with a syntax error.
erlang::HostLookup parse_inetrc(std::string_view text);

}  // namespace hot_backup
