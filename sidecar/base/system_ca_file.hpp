// System CA file: where this system keeps the certificates that it trusts.
#pragma once

#include "sidecar/base/environment.hpp"

#include <filesystem>
#include <optional>
#include <string>

namespace hot_backup {

// Finds the CA bundle. OpenSSL's default path is that of the system that built the static program.
inline std::optional<std::string> system_ca_file() {
    if (auto named = environment_value("SSL_CERT_FILE")) {
        return named;
    }
    // Debian and Alpine; RHEL and Fedora, old and new; SUSE; others.
    for (const char* file :
         {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
          "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem",
          "/etc/ssl/cert.pem"}) {
        std::error_code error;
        if (std::filesystem::exists(file, error)) {
            return file;
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
