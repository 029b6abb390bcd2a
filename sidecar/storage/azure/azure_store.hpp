// Azure store: implements ObjectStore for Azure Blob Storage, with block blobs.
//
// docs/azure.md lists the variables that configure it. No message contains a secret.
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
    std::string prefix;   // before all keys: empty, or with a slash at its end
    HttpUrl endpoint;     // its target is the path before the container, and ends with a slash
    std::string ca_file;  // empty: whom the system trusts
    AzureCredentials credentials;

    // The object lock that is configured. The store refuses it, so that no backup is published.
    std::chrono::days lock{0};

    // How long a request is tried again, and how long the store may keep silent in one attempt.
    std::chrono::milliseconds patience = std::chrono::minutes(5);
    std::chrono::milliseconds silence = std::chrono::seconds(30);
    // Called several times a second while a call waits, by its thread; it may throw to end the
    // call.
    std::function<void()> while_waiting;
};

// Of an address such as azure://CONTAINER/PREFIX, and of the environment. Throws Error (usage) for
// what is wrong in them.
AzurePlace azure_place_from_environment(std::string_view url, const StoreConfig& base = {});

// Does not speak to the store yet.
std::unique_ptr<ObjectStore> open_azure_store(const AzurePlace& place);

}  // namespace hot_backup
