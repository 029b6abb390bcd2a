// Credential services: fetch access keys that are valid for some hours: for a role, from a
// profile's command, for a container or a cloud instance.
//
// Each function throws Error if the service provides no key, and HttpFailure if it does not respond
// or fails transiently.
#pragma once

#include "sidecar/storage/http/http_client.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "sidecar/storage/s3/signature.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace hot_backup {

// The settings of the storage that the access key is for.
struct CredentialContext {
    HttpOptions options;
    std::string region;
    StoreConfig config = {};
};

struct IssuedKey {
    AccessKey key;
    std::optional<std::chrono::sys_seconds> end;  // expiry; none: never expires
    std::string source;                           // for messages
};

// The parameters for assuming a role. Only `arn` is required.
struct RoleRequest {
    std::string arn;
    std::string session_name = {};
    std::string external_id = {};
    std::string duration_seconds = {};
};

// These two ask the security token service (STS).
IssuedKey assume_role(const CredentialContext& context, const RoleRequest& role,
                      const AccessKey& caller);
IssuedKey assume_role_with_web_identity(const CredentialContext& context, const RoleRequest& role,
                                        const std::string& token_file);

// Gets a key from the profile's credential_process, which must be set.
IssuedKey key_of_process(const CredentialContext& context, const Profile& profile);

// ECS, EKS. Nothing without AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or _FULL_URI.
std::optional<IssuedKey> key_of_container(const CredentialContext& context);
// The container credentials URL. It receives a token, so it must be https, loopback or ECS/EKS.
std::optional<HttpUrl> container_service();

struct InstanceService {
    HttpUrl url;
    bool is_configured = false;  // not the default
};
// Where EC2's metadata service is, by the environment and the profile. Sends no request.
InstanceService instance_service(const StoreConfig& config);

inline constexpr const char* hop_limit_hint =
    "A container on EC2 gets the instance's role only if the hop limit of the metadata service is "
    "2 or more.";

// Nothing if AWS_EC2_METADATA_DISABLED is true, or if there is neither a response nor a sign that
// the service exists: most machines are not in that cloud.
std::optional<IssuedKey> key_of_instance(const CredentialContext& context);

}  // namespace hot_backup
