#include "sidecar/storage/http/bearer_token.hpp"

#include <algorithm>

namespace hot_backup {

void BearerToken::fetch() {
    static constexpr std::chrono::seconds reserve{300};
    const auto asked = Clock::now();
    const IssuedToken token = source_(options_);
    authorization_ = "Bearer " + token.value;
    expiry_ = asked + token.lifetime;
    // A metadata service hands out its cached token until shortly before the end.
    renewal_ = expiry_ - std::min(reserve, token.lifetime / 2);
}

std::string BearerToken::authorization() {
    const std::lock_guard lock(mutex_);
    if (Clock::now() >= renewal_) {
        try {
            fetch();
        } catch (const Error& error) {
            const auto now = Clock::now();
            if (now >= expiry_ || error.code() == ErrorCode::interrupted) {
                throw;
            }
            // The old one is still good, and the service may be back before it expires.
            renewal_ = now + (expiry_ - now) / 2;
        }
    }
    return authorization_;
}

bool BearerToken::replace(const std::string& refused) {
    const std::lock_guard lock(mutex_);
    if (authorization_ == refused) {
        fetch();
    }
    return authorization_ != refused;
}

}  // namespace hot_backup
