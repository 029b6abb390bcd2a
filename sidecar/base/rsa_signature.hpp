// RSA signatures: RSASSA-PKCS1-v1_5 with SHA-256, which JSON Web Tokens call RS256.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// Signs `text`. Returns nothing unless `private_key` is an unencrypted RSA key in PEM format.
std::optional<std::string> rsa_sha256_signature(const std::string& private_key,
                                                std::string_view text);

}  // namespace hot_backup
