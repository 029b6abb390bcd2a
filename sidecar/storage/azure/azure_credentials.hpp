// Azure credentials: selects what authorizes requests, from the first source that is configured: a
// shared key, a shared access signature, a workload identity or client secret, the managed
// identity.
#pragma once

#include "sidecar/storage/azure/connection_string.hpp"
#include "sidecar/storage/http/bearer_token.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// Exactly one is set. Files are read at each call, so a secret can be rotated while a node runs.
struct AzureCredentials {
    std::function<std::string()> shared_key;  // returns the raw key bytes
    std::function<std::string()> sas;         // returns a query string
    TokenSource token_source;
};

// The configuration that supplies credentials: a role that sets any such variable inherits none.
StoreConfig azure_credentials_owner(const StoreConfig& config);

// Throws Error (usage) for variables that are incomplete or malformed.
AzureCredentials find_azure_credentials(const ConnectionString& connection,
                                        const StoreConfig& wanted);

}  // namespace hot_backup
