#include "sidecar/base/rsa_signature.hpp"

#include "sidecar/base/crypto.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <memory>

namespace hot_backup {

std::optional<std::string> rsa_sha256_signature(const std::string& private_key,
                                                std::string_view text) {
    start_openssl();
    const std::unique_ptr<BIO, decltype(&BIO_free)> pem(BIO_new_mem_buf(private_key.c_str(), -1),
                                                        BIO_free);
    // Without it OpenSSL would ask the terminal.
    const auto no_passphrase = [](char*, int, int, void*) { return -1; };
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
        pem ? PEM_read_bio_PrivateKey(pem.get(), nullptr, no_passphrase, nullptr) : nullptr,
        EVP_PKEY_free);
    const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                          EVP_MD_CTX_free);
    if (key && context && EVP_PKEY_is_a(key.get(), "RSA") == 1) {
        auto size = static_cast<std::size_t>(EVP_PKEY_get_size(key.get()));
        std::string signature(size, '\0');
        if (EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
            EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                           reinterpret_cast<const unsigned char*>(text.data()), text.size()) == 1) {
            signature.resize(size);
            return signature;
        }
    }
    ERR_clear_error();
    return std::nullopt;
}

}  // namespace hot_backup
