#include "sidecar/storage/s3/credentials.hpp"

#include "sidecar/storage/s3/profile.hpp"

#include <unistd.h>

#include <set>

namespace hot_backup {
namespace {

// How long before its expiry a key is renewed.
constexpr std::chrono::minutes reserve{5};

std::optional<IssuedKey> key_of_environment(const StoreConfig& config) {
    const auto id = config.own_setting("AWS_ACCESS_KEY_ID");
    const auto secret = config.own_setting("AWS_SECRET_ACCESS_KEY");
    if (!id && !secret) {
        return std::nullopt;
    }
    if (!id || !secret) {
        throw Error(ErrorCode::usage, "incomplete access key: " +
                                          variable_for(config.role(), id ? "AWS_SECRET_ACCESS_KEY"
                                                                         : "AWS_ACCESS_KEY_ID") +
                                          " is not set");
    }
    const auto token = config.own_setting("AWS_SESSION_TOKEN");
    return IssuedKey{{id->value, secret->value, token ? token->value : ""}, {}, id->name};
}

std::optional<IssuedKey> key_of_pod(const CredentialContext& context) {
    const auto file = context.config.setting("AWS_WEB_IDENTITY_TOKEN_FILE");
    const auto role = aws_credentials_owner(context.config).own_setting("AWS_ROLE_ARN");
    if (!file || !role) {
        return std::nullopt;
    }
    const auto session = context.config.setting("AWS_ROLE_SESSION_NAME");
    return assume_role_with_web_identity(
        context, {.arn = role->value, .session_name = session ? session->value : ""}, file->value);
}

Error profile_error(const Profile& profile, const std::string& problem, const std::string& hint) {
    return {ErrorCode::usage, "the AWS profile " + profile.name() + ' ' + problem, hint};
}

// The profile's own key, ignoring its role.
std::optional<IssuedKey> key_in_profile(const CredentialContext& context, const Profile& profile) {
    if (!profile["aws_access_key_id"].empty() && !profile["aws_secret_access_key"].empty()) {
        return IssuedKey{
            {profile["aws_access_key_id"], profile["aws_secret_access_key"],
             profile["aws_session_token"]},
            {},
            "the profile " + profile.name() + " in " + profile.file_of("aws_access_key_id").path};
    }
    if (!profile["credential_process"].empty()) {
        return key_of_process(context, profile);
    }
    if (!profile["sso_session"].empty() || !profile["sso_start_url"].empty()) {
        throw profile_error(profile, "uses single sign-on, which is not supported",
                            "Use another profile with `credential_process = aws configure "
                            "export-credentials --format process --profile " +
                                profile.name() + "`.");
    }
    return std::nullopt;
}

std::optional<IssuedKey> key_of_credential_source(const CredentialContext& context,
                                                  const Profile& profile) {
    const std::string source = profile["credential_source"];
    if (source == "Environment") {
        return key_of_environment(context.config.for_role(StoreRole::repository));
    }
    if (source == "EcsContainer") {
        return key_of_container(context);
    }
    if (source == "Ec2InstanceMetadata") {
        return key_of_instance(context);
    }
    throw profile_error(profile, "has the invalid credential_source " + source,
                        "Expected Environment, EcsContainer or Ec2InstanceMetadata.");
}

// `chain`: the profiles that are waiting for this one's key.
IssuedKey key_of_role(const CredentialContext& context, const Profile& profile,
                      std::set<std::string> chain = {}) {
    if (!chain.insert(profile.name()).second) {
        throw profile_error(profile, "has a circular source_profile",
                            "Check each source_profile in the chain.");
    }
    if (!profile["mfa_serial"].empty()) {
        throw profile_error(profile, "needs a one-time password (mfa_serial)",
                            "Backups run unattended. Use a role that does not require MFA.");
    }
    const RoleRequest role{profile["role_arn"], profile["role_session_name"],
                           profile["external_id"], profile["duration_seconds"]};
    if (const std::string file = profile["web_identity_token_file"]; !file.empty()) {
        return assume_role_with_web_identity(context, role, file);
    }
    std::optional<IssuedKey> caller;
    if (const std::string name = profile["source_profile"];
        !name.empty() && name != profile.name()) {
        const Profile source(context.config, name);
        source.require();
        // As in the AWS tools, a source's own key comes before its role.
        caller = source["role_arn"].empty() || !source["aws_access_key_id"].empty()
                     ? key_in_profile(context, source)
                     : key_of_role(context, source, chain);
    } else if (!profile["credential_source"].empty()) {
        caller = key_of_credential_source(context, profile);
    } else {
        caller = key_in_profile(context, profile);
    }
    if (!caller) {
        throw profile_error(
            profile, "has no credentials with which to assume its role_arn",
            "Set a source_profile or a credential_source that provides credentials.");
    }
    return assume_role(context, role, caller->key);
}

}  // namespace

IssuedKey Credentials::find_key() const {
    const StoreConfig config = aws_credentials_owner(context_.config);
    if (auto key = key_of_environment(config)) {
        return *key;
    }
    const Profile profile(context_.config);
    profile.require();
    // The copy destination's own role comes before a profile that it inherits.
    const bool is_pod_first = config.owner_of({"AWS_ROLE_ARN"}).role() == StoreRole::copy;
    if (!is_pod_first && !profile["role_arn"].empty()) {
        return key_of_role(context_, profile);
    }
    if (auto key = key_of_pod(context_)) {
        return *key;
    }
    if (auto key = key_in_profile(context_, profile)) {
        return *key;
    }
    if (auto key = key_of_container(context_)) {
        return *key;
    }
    if (auto key = key_of_instance(context_)) {
        return *key;
    }
    const std::string message = "no credentials were found";
    if (key_) {
        throw HttpFailure(message + " to replace the expired ones", true);
    }
    const auto file = context_.config.setting("AWS_SHARED_CREDENTIALS_FILE");
    if (file && ::access(file->value.c_str(), R_OK) != 0) {
        throw Error(ErrorCode::failed, message + ": " + file->value + " is missing or unreadable",
                    "Correct " + file->name + ", or put the credentials file there.");
    }
    throw Error(ErrorCode::failed, message,
                "Set " + variable_for(config.role(), "AWS_ACCESS_KEY_ID") + " and " +
                    variable_for(config.role(), "AWS_SECRET_ACCESS_KEY") +
                    ", or write them into the profile " + profile.name() +
                    " in ~/.aws/credentials. " + hop_limit_hint);
}

AccessKey Credentials::key() {
    const std::lock_guard lock(mutex_);
    const auto ends_within = [this](std::chrono::minutes time) {
        return !key_ || (key_->end && *key_->end - time <= std::chrono::system_clock::now());
    };
    if (ends_within({}) ||
        (ends_within(reserve) && std::chrono::steady_clock::now() >= next_attempt_)) {
        try {
            key_ = find_key();
        } catch (const Error& error) {
            // The old one is good for some minutes, and the service perhaps again by then.
            if (ends_within({}) || error.code() == ErrorCode::interrupted) {
                throw;
            }
        }
        next_attempt_ = std::chrono::steady_clock::now() + pause_;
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

std::string Credentials::source() {
    const std::lock_guard lock(mutex_);
    return key_ ? key_->source : std::string();
}

}  // namespace hot_backup
