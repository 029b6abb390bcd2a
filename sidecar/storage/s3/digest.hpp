// Digests of OpenSSL, as the protocol of S3 wants them.
//
// Any thread may call these. OpenSSL is started without its configuration file: that may name
// modules, which a program without shared libraries must not load.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace hot_backup {

using Sha256 = std::array<unsigned char, 32>;

// Before anything else is asked of OpenSSL; may be called again.
void start_openssl();

Sha256 sha256(std::string_view bytes);
Sha256 hmac_sha256(std::string_view key, std::string_view bytes);
// In base64, as the header Content-MD5 has it.
std::string md5_base64(std::string_view bytes);

std::string hexadecimal(const Sha256& digest);

}  // namespace hot_backup
