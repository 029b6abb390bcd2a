#include "sidecar/base/crypto.hpp"

#include "sidecar/base/error.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <climits>

namespace hot_backup {
namespace {

[[noreturn]] void crypto_failed(const char* work) {
    throw Error(ErrorCode::failed, std::string("OpenSSL cannot ") + work,
                "Check whether the system is out of memory.");
}

void require(bool success, const char* work) {
    if (!success) {
        crypto_failed(work);
    }
}

const unsigned char* octets(std::string_view bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* octets(char* bytes) {
    return reinterpret_cast<unsigned char*>(bytes);
}

int length_of(std::string_view bytes) {
    require(bytes.size() <= INT_MAX, "process an input of this size");
    return static_cast<int>(bytes.size());
}

std::string message_digest(const EVP_MD* algorithm, std::string_view bytes) {
    start_openssl();
    std::string digest(EVP_MAX_MD_SIZE, '\0');
    unsigned size = 0;
    require(EVP_Digest(bytes.data(), bytes.size(), octets(digest.data()), &size, algorithm,
                       nullptr) == 1,
            "compute a digest");
    digest.resize(size);
    return digest;
}

struct FreeKey {
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
    void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
};
using KeyPair = std::unique_ptr<EVP_PKEY, FreeKey>;

KeyPair key_pair(const Secret& own) {
    start_openssl();
    KeyPair pair(
        EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, octets(own.bytes()), Secret::size));
    require(pair != nullptr, "generate a key pair");
    return pair;
}

// Passes the additional authenticated data (AAD) to a cipher.
bool add_context(EVP_CIPHER_CTX* cipher, std::string_view context,
                 int (*update)(EVP_CIPHER_CTX*, unsigned char*, int*, const unsigned char*, int)) {
    int size = 0;
    return context.empty() ||
           update(cipher, nullptr, &size, octets(context), length_of(context)) == 1;
}

}  // namespace

void start_openssl() {
    static const bool started = OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1 &&
                                OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1;
    require(started, "start");
}

Secret::Secret(std::string_view bytes) {
    require(bytes.size() >= size, "create a key from too few bytes");
    std::copy_n(bytes.begin(), size, bytes_.begin());
}

Secret::~Secret() {
    OPENSSL_cleanse(bytes_.data(), bytes_.size());
}

Secret Secret::random() {
    return Secret(random_bytes(size));
}

std::string random_bytes(std::size_t size) {
    start_openssl();
    std::string bytes(size, '\0');
    require(RAND_bytes(octets(bytes.data()), length_of(bytes)) == 1, "generate random numbers");
    return bytes;
}

std::string sha256(std::string_view bytes) {
    return message_digest(EVP_sha256(), bytes);
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
    start_openssl();
    std::string code(Secret::size, '\0');
    unsigned size = 0;
    require(HMAC(EVP_sha256(), key.data(), length_of(key), octets(text), text.size(),
                 octets(code.data()), &size) != nullptr &&
                size == code.size(),
            "compute a message authentication code");
    return code;
}

std::string md5(std::string_view bytes) {
    return message_digest(EVP_md5(), bytes);
}

// One block of output is all that a key needs.
Secret derive_key(std::string_view material, std::string_view salt, std::string_view purpose) {
    const std::string no_salt(Secret::size, '\0');
    const Secret extracted(hmac_sha256(salt.empty() ? no_salt : salt, material));
    return Secret(hmac_sha256(extracted.bytes(), std::string(purpose) + '\1'));
}

Secret stretch_password(std::string_view password, std::string_view salt, const ScryptCost& cost) {
    start_openssl();
    // Without a limit of ours the library refuses what takes more than 32 MiB.
    const std::uint64_t memory = 128 * cost.r * (cost.n + cost.p + 2) + (std::uint64_t{1} << 20);
    std::string key(Secret::size, '\0');
    require(EVP_PBE_scrypt(password.data(), password.size(), octets(salt), salt.size(), cost.n,
                           cost.r, cost.p, memory, octets(key.data()), key.size()) == 1,
            "derive a key from a password");
    return Secret(key);
}

std::string public_key_of(const Secret& own) {
    std::string key(Secret::size, '\0');
    std::size_t size = key.size();
    require(EVP_PKEY_get_raw_public_key(key_pair(own).get(), octets(key.data()), &size) == 1,
            "derive a public key");
    return key;
}

Secret agree(const Secret& own, std::string_view public_key) {
    const KeyPair pair = key_pair(own);
    const KeyPair peer(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, octets(public_key),
                                                   public_key.size()));
    const std::unique_ptr<EVP_PKEY_CTX, FreeKey> context(EVP_PKEY_CTX_new(pair.get(), nullptr));
    std::string shared(Secret::size, '\0');
    std::size_t size = shared.size();
    require(peer != nullptr && context != nullptr && EVP_PKEY_derive_init(context.get()) == 1 &&
                EVP_PKEY_derive_set_peer(context.get(), peer.get()) == 1 &&
                EVP_PKEY_derive(context.get(), octets(shared.data()), &size) == 1,
            "agree on a key");
    return Secret(shared);
}

// The key is set once for each direction, and only the nonce for each text.
struct AuthenticatedCipher::Contexts {
    Contexts() = default;
    Contexts(const Contexts&) = delete;
    Contexts& operator=(const Contexts&) = delete;
    ~Contexts() {
        EVP_CIPHER_CTX_free(seal);
        EVP_CIPHER_CTX_free(open);
    }

    EVP_CIPHER_CTX* seal = EVP_CIPHER_CTX_new();
    EVP_CIPHER_CTX* open = EVP_CIPHER_CTX_new();
};

AuthenticatedCipher::AuthenticatedCipher(const Secret& key)
    : contexts_(std::make_unique<Contexts>()) {
    start_openssl();
    const unsigned char* bytes = octets(key.bytes());
    require(
        contexts_->seal != nullptr && contexts_->open != nullptr &&
            EVP_EncryptInit_ex(contexts_->seal, EVP_aes_256_gcm(), nullptr, bytes, nullptr) == 1 &&
            EVP_DecryptInit_ex(contexts_->open, EVP_aes_256_gcm(), nullptr, bytes, nullptr) == 1,
        "set a key");
}

AuthenticatedCipher::~AuthenticatedCipher() = default;
AuthenticatedCipher::AuthenticatedCipher(AuthenticatedCipher&&) noexcept = default;
AuthenticatedCipher& AuthenticatedCipher::operator=(AuthenticatedCipher&&) noexcept = default;

void AuthenticatedCipher::seal(std::string_view nonce, std::string_view context,
                               std::string_view text, char* sealed) {
    EVP_CIPHER_CTX* cipher = contexts_->seal;
    int size = 0;
    require(
        nonce.size() == nonce_size &&
            EVP_EncryptInit_ex(cipher, nullptr, nullptr, nullptr, octets(nonce)) == 1 &&
            add_context(cipher, context, EVP_EncryptUpdate) &&
            EVP_EncryptUpdate(cipher, octets(sealed), &size, octets(text), length_of(text)) == 1 &&
            EVP_EncryptFinal_ex(cipher, octets(sealed) + size, &size) == 1 &&
            EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, tag_size, sealed + text.size()) == 1,
        "encrypt");
}

bool AuthenticatedCipher::open(std::string_view nonce, std::string_view context,
                               std::string_view sealed, char* text) {
    if (nonce.size() != nonce_size || sealed.size() < tag_size) {
        return false;
    }
    EVP_CIPHER_CTX* cipher = contexts_->open;
    const std::string_view encrypted = sealed.substr(0, sealed.size() - tag_size);
    std::array<char, tag_size> tag{};
    std::copy_n(sealed.end() - tag_size, tag_size, tag.begin());
    int size = 0;
    require(EVP_DecryptInit_ex(cipher, nullptr, nullptr, nullptr, octets(nonce)) == 1 &&
                add_context(cipher, context, EVP_DecryptUpdate) &&
                EVP_DecryptUpdate(cipher, octets(text), &size, octets(encrypted),
                                  length_of(encrypted)) == 1 &&
                EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, tag_size, tag.data()) == 1,
            "decrypt");
    return EVP_DecryptFinal_ex(cipher, octets(text) + size, &size) == 1;
}

}  // namespace hot_backup
