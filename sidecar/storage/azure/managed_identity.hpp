// Azure managed identities: gets tokens from the service of the platform that this process runs on.
// The environment selects it, as in Microsoft's SDKs:
//
//   IDENTITY_ENDPOINT, IDENTITY_HEADER   App Service, Container Apps
//   IDENTITY_ENDPOINT, IMDS_ENDPOINT     Azure Arc
//   MSI_ENDPOINT, MSI_SECRET             older App Service, Azure Machine Learning
//   MSI_ENDPOINT                         Cloud Shell
//   otherwise                            the instance metadata service of a VM
#pragma once

#include "sidecar/storage/http/bearer_token.hpp"

#include <filesystem>
#include <string>

namespace hot_backup {

inline constexpr const char* azure_storage_resource = "https://storage.azure.com/";

// `client_id`: of a user-assigned identity, or empty. `arc_keys`: where the Arc agent writes its
// challenges. Throws Error (usage) for invalid variables.
TokenSource managed_identity(const std::string& client_id,
                             const std::filesystem::path& arc_keys = "/var/opt/azcmagent/tokens");

}  // namespace hot_backup
