// Credentials: provides the access key that signs requests, from the first source that has one: the
// environment, the profile, then the credential services.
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
    Credentials(HttpOptions options, std::string region)
        : options_(std::move(options)), region_(std::move(region)) {}

    // Throws Error when there is none; HttpFailure (may pass) when one cannot be renewed now.
    AccessKey key();

    // The store says that this key has ended: looks for another one, as somebody may have written
    // it into the profile. Whether there is one.
    bool replace(const AccessKey& refused);

private:
    IssuedKey find_key() const;

    const HttpOptions options_;
    const std::string region_;
    std::mutex mutex_;
    std::optional<IssuedKey> key_;
};

}  // namespace hot_backup
