// Azure store: implements ObjectStore for Azure Blob Storage, with block blobs.
//
// docs/reference/object-storage.md lists the variables that configure it. No message contains a
// secret.
#pragma once

#include "sidecar/storage/azure/azure_credentials.hpp"
#include "sidecar/storage/object_store.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace hot_backup {

struct AzurePlace {
    std::string account;
    std::string container;
    std::string prefix;   // prepended to all keys; empty or ends with a slash
    HttpUrl endpoint;     // its target is the path before the container, and ends with a slash
    std::string ca_file;  // empty: the system trust store
    AzureCredentials credentials;

    // The object lock that is configured. The store refuses it, so that no backup is published.
    std::chrono::days lock{0};

    // The total retry time of a request, and the inactivity timeout of one attempt.
    std::chrono::milliseconds patience = std::chrono::minutes(5);
    std::chrono::milliseconds silence = std::chrono::seconds(30);
    // Called several times a second by the thread of a waiting call. May throw to cancel it.
    std::function<void()> while_waiting;
};

// Builds the configuration from a URL such as azure://CONTAINER/PREFIX and the environment. Throws
// Error (usage) if either is invalid.
AzurePlace azure_place_from_environment(std::string_view url, const StoreConfig& base = {});

// Creates the store without sending a request.
std::unique_ptr<ObjectStore> open_azure_store(const AzurePlace& place);

}  // namespace hot_backup
