// Keeps tests away from real clouds: removes this machine's settings and credentials for Azure and
// Google from the environment, and turns the metadata services off. Without credentials the program
// sends no request.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

namespace harness {

inline void forget_cloud_variables() {
    std::vector<std::string> names;
    for (char** entry = ::environ; *entry != nullptr; ++entry) {
        const std::string_view text = *entry;
        for (const char* prefix : {"AZURE_", "GOOGLE_", "GCE_", "GS_", "HOT_BACKUP_AZURE_",
                                   "HOT_BACKUP_GS_", "HOT_BACKUP_COPY_", "IDENTITY_", "IMDS_",
                                   "MSI_", "DEFAULT_IDENTITY_", "KUBERNETES_SERVICE_"}) {
            if (text.starts_with(prefix)) {
                names.emplace_back(text.substr(0, text.find('=')));
            }
        }
    }
    for (const std::string& name : names) {
        ::unsetenv(name.c_str());
    }
    ::setenv("HOT_BACKUP_NO_METADATA_SERVICE", "true", 1);
    ::setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
}

}  // namespace harness
