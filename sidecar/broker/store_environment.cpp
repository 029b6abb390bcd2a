#include "sidecar/broker/store_environment.hpp"

#include "sidecar/storage/store_settings.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::array of_words{
    "AWS_ENDPOINT_URL_S3",       "AWS_ENDPOINT_URL_STS",
    "AWS_ENDPOINT_URL",          "AWS_REGION",
    "AWS_DEFAULT_REGION",        "AWS_PROFILE",
    "AWS_USE_FIPS_ENDPOINT",     "AWS_USE_DUALSTACK_ENDPOINT",
    "HOT_BACKUP_S3_PATH_STYLE",  "HOT_BACKUP_S3_SSE",
    "HOT_BACKUP_S3_KMS_KEY_ID",  "HOT_BACKUP_S3_STORAGE_CLASS",
    "HOT_BACKUP_S3_LOCK",        "AZURE_STORAGE_ACCOUNT",
    "HOT_BACKUP_AZURE_ENDPOINT", "AZURE_CLIENT_ID",
    "HOT_BACKUP_GS_ENDPOINT",    "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"};
constexpr std::array of_files{"AWS_CA_BUNDLE",
                              "AWS_CONFIG_FILE",
                              "AWS_SHARED_CREDENTIALS_FILE",
                              "HOT_BACKUP_AZURE_CA_FILE",
                              "HOT_BACKUP_AZURE_KEY_FILE",
                              "HOT_BACKUP_AZURE_SAS_FILE",
                              "HOT_BACKUP_GS_CA_FILE",
                              "HOT_BACKUP_GS_HMAC_FILE",
                              "GOOGLE_APPLICATION_CREDENTIALS"};

void adopt_for(StoreRole role, const StoreVariables& variables) {
    for (const auto& [name, value] : variables) {
        const auto is_it = [role, &given = name](const char* known) {
            return variable_for(role, known) == given;
        };
        if (std::ranges::any_of(of_words, is_it) ||
            (std::ranges::any_of(of_files, is_it) &&
             (value == "none" || ::access(value.c_str(), R_OK) == 0))) {
            adopt_variable(name, value);
        }
    }
}

}  // namespace

void complete_environment(const StoreVariables& variables) {
    adopt_for(StoreRole::repository, variables);
    if (const auto destination = variables.find(copy_destination_variable);
        destination != variables.end()) {
        adopt_variable(destination->first, destination->second);
        if (role_of(destination->second) == StoreRole::copy) {
            adopt_for(StoreRole::copy, variables);
        }
    }
}

}  // namespace hot_backup
