#include "sidecar/storage/s3/digest.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>

namespace hot_backup {
namespace {

const unsigned char* unsigned_bytes(std::string_view bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
}

void check(bool done) {
    if (!done) {
        throw Error(ErrorCode::failed, "OpenSSL cannot compute a digest");
    }
}

}  // namespace

void start_openssl() {
    static const bool started = OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1 &&
                                OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1;
    if (!started) {
        throw Error(ErrorCode::failed, "OpenSSL does not start");
    }
}

Sha256 sha256(std::string_view bytes) {
    start_openssl();
    Sha256 digest{};
    check(EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha256(), nullptr) ==
          1);
    return digest;
}

Sha256 hmac_sha256(std::string_view key, std::string_view bytes) {
    start_openssl();
    Sha256 digest{};
    check(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), unsigned_bytes(bytes),
               bytes.size(), digest.data(), nullptr) != nullptr);
    return digest;
}

std::string md5_base64(std::string_view bytes) {
    start_openssl();
    std::array<char, 16> digest{};
    check(EVP_Digest(bytes.data(), bytes.size(), reinterpret_cast<unsigned char*>(digest.data()),
                     nullptr, EVP_md5(), nullptr) == 1);
    return to_base64({digest.data(), digest.size()});
}

std::string hexadecimal(const Sha256& digest) {
    return to_hex({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace hot_backup
