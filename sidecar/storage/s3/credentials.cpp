#include "sidecar/storage/s3/credentials.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/storage/s3/profile.hpp"

namespace hot_backup {
namespace {

// How long before its end a key is renewed.
constexpr std::chrono::minutes reserve{5};

std::optional<IssuedKey> key_of_environment() {
    const auto id = environment_value("AWS_ACCESS_KEY_ID");
    const auto secret = environment_value("AWS_SECRET_ACCESS_KEY");
    if (!id && !secret) {
        return std::nullopt;
    }
    if (!id || !secret) {
        throw Error(ErrorCode::usage,
                    std::string(id ? "AWS_SECRET_ACCESS_KEY" : "AWS_ACCESS_KEY_ID") +
                        " is not set, but the other half of the key is");
    }
    return IssuedKey{{*id, *secret, environment_value("AWS_SESSION_TOKEN").value_or("")}, {}};
}

std::optional<IssuedKey> key_of_profile() {
    ProfileSettings profile = aws_profile();
    if (!profile["aws_access_key_id"].empty() && !profile["aws_secret_access_key"].empty()) {
        return IssuedKey{{profile["aws_access_key_id"], profile["aws_secret_access_key"],
                          profile["aws_session_token"]},
                         {}};
    }
    for (const char* way : {"role_arn", "sso_session", "sso_start_url", "credential_process"}) {
        if (!profile[way].empty()) {
            throw Error(ErrorCode::usage,
                        std::string("the profile of AWS gets its key by ") + way +
                            ", which is not supported",
                        "`aws configure export-credentials --format env` gives a key for the "
                        "environment.");
        }
    }
    return std::nullopt;
}

}  // namespace

IssuedKey Credentials::find_key() const {
    if (auto key = key_of_environment()) {
        return *key;
    }
    if (auto key = key_of_profile()) {
        return *key;
    }
    if (auto key = key_of_web_identity(options_, region_)) {
        return *key;
    }
    if (auto key = key_of_container(options_)) {
        return *key;
    }
    if (auto key = key_of_instance(options_)) {
        return *key;
    }
    const std::string message = "no credentials were found";
    if (key_) {
        throw HttpFailure(message + " in the place of those that have ended", true);
    }
    throw Error(ErrorCode::failed, message,
                "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write them into "
                "~/.aws/credentials.");
}

AccessKey Credentials::key() {
    const std::lock_guard lock(mutex_);
    const auto now = std::chrono::system_clock::now();
    if (!key_ || (key_->end && *key_->end - reserve <= now)) {
        try {
            key_ = find_key();
        } catch (const Error&) {
            // The old one is good for some minutes, and the service perhaps again by then.
            if (!key_ || !key_->end || *key_->end <= now) {
                throw;
            }
        }
    }
    return key_->key;
}

bool Credentials::replace(const AccessKey& refused) {
    const std::lock_guard lock(mutex_);
    if (key_ && key_->key == refused) {
        key_ = find_key();
    }
    return !key_ || key_->key != refused;
}

}  // namespace hot_backup
