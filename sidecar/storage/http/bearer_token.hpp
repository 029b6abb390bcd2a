// Bearer tokens (OAuth 2.0): fetches one from a token service and renews it before it expires.
//
// No message contains a token, or the secret that it was exchanged for.
#pragma once

#include "sidecar/storage/http/http_client.hpp"

#include <chrono>
#include <functional>
#include <mutex>
#include <string>

namespace hot_backup {

struct IssuedToken {
    std::string value;
    std::chrono::seconds lifetime{0};
};

// Throws Error when it gets no token; HttpFailure when asking again may help.
using TokenSource = std::function<IssuedToken(const HttpOptions&)>;

// Thread-safe.
class BearerToken {
public:
    BearerToken(TokenSource source, HttpOptions options)
        : source_(std::move(source)), options_(std::move(options)) {}

    // The value of the header Authorization. Throws what the source throws.
    std::string authorization();
    // Call when the storage has rejected `refused`. Returns whether a different token is available.
    bool replace(const std::string& refused);

private:
    using Clock = std::chrono::system_clock;

    void fetch();

    const TokenSource source_;
    const HttpOptions options_;
    std::mutex mutex_;  // guards the following members
    std::string authorization_;
    Clock::time_point renewal_;
    Clock::time_point expiry_;
};

}  // namespace hot_backup
