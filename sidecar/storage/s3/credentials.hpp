// Credentials: provides the access key that signs requests, from the first source that has one, in
// the order of the AWS command line: the environment, the profile's role, a web identity, the
// profile's key or command, the container, the instance.
//
// Thread-safe. Temporary credentials are renewed some minutes before they expire.
#pragma once

#include "sidecar/storage/s3/credential_services.hpp"

#include <mutex>
#include <optional>
#include <string>

namespace hot_backup {

class Credentials {
public:
    // `pause`: between two attempts to renew a key that is still valid.
    Credentials(HttpOptions options, std::string region, StoreConfig config = {},
                std::chrono::seconds pause = std::chrono::seconds(30))
        : context_{std::move(options), std::move(region), std::move(config)}, pause_(pause) {}

    // Throws Error if no key is found, or a transient HttpFailure if it cannot be renewed now.
    AccessKey key();

    // Call when the storage reports `refused` as expired. Searches again, since the profile may
    // have been updated, and returns whether a different key was found.
    bool replace(const AccessKey& refused);

    // Where the last key came from, for messages; empty when there was none.
    std::string source();

private:
    IssuedKey find_key() const;

    const CredentialContext context_;
    const std::chrono::seconds pause_;
    std::mutex mutex_;
    std::optional<IssuedKey> key_;
    std::chrono::steady_clock::time_point next_attempt_;
};

}  // namespace hot_backup
