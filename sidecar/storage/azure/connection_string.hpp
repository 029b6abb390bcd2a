// Connection strings and shared access signatures: parses them as the Azure portal shows them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// A parsed connection string. Fields that it omits are empty.
struct ConnectionString {
    std::string account;
    std::string endpoint;
    std::string key;
    std::string sas;
};

// NAME=VALUE pairs between semicolons. Nothing unless it has an account or an endpoint.
std::optional<ConnectionString> parse_connection_string(std::string_view text);

// The query of a shared access signature, which may follow a URL or a question mark. Nothing unless
// it has a signature and can be sent as it is.
std::optional<std::string> parse_sas(std::string_view text);

}  // namespace hot_backup
