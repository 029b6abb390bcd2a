// Credential services: fetch access keys that are valid for some hours, for a pod with a web
// identity, a container or a cloud instance.
//
// Each function returns nothing if the environment indicates no such service. It throws Error if
// the service provides no key, and HttpFailure if it does not respond.
#pragma once

#include "sidecar/storage/http/http_client.hpp"
#include "sidecar/storage/s3/signature.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace hot_backup {

struct IssuedKey {
    AccessKey key;
    std::optional<std::chrono::sys_seconds> end;  // none: it does not end
};

// AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN: Kubernetes with roles for service accounts.
std::optional<IssuedKey> key_of_web_identity(const HttpOptions& options, const std::string& region);

// AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or _FULL_URI: ECS, EKS.
std::optional<IssuedKey> key_of_container(const HttpOptions& options);
// Where that key is asked for. A token goes there, so it has to be https or a neighbour.
std::optional<HttpUrl> container_service();

// Unless AWS_EC2_METADATA_DISABLED is true. Nothing when nobody answers: most machines are not in
// that cloud.
std::optional<IssuedKey> key_of_instance(const HttpOptions& options);

}  // namespace hot_backup
