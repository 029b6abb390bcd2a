// Cryptography: the wrapper of OpenSSL's libcrypto, for encrypted repositories
// (docs/internals/format.md, "Encryption") and for the signatures of S3 requests.
//
// Byte strings are std::string and std::string_view. Any thread may call the functions. They throw
// Error failed when the library cannot do its work.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace hot_backup {

// Initializes OpenSSL without its configuration file, which may name modules that a static program
// must not load. Code that uses TLS calls it first; the functions below do so themselves.
void start_openssl();

// A 32-byte secret, restricted to those who may read the backups. Wiped from memory on destruction.
class Secret {
public:
    static constexpr std::size_t size = 32;

    Secret() = default;
    // Copies the first 32 bytes. `bytes` must be at least that long.
    explicit Secret(std::string_view bytes);
    Secret(const Secret&) = default;
    Secret& operator=(const Secret&) = default;
    ~Secret();

    static Secret random();

    std::string_view bytes() const noexcept { return {bytes_.data(), bytes_.size()}; }

private:
    std::array<char, size> bytes_{};
};

std::string random_bytes(std::size_t size);
std::string sha256(std::string_view bytes);
std::string hmac_sha256(std::string_view key, std::string_view text);
// Not for security: for the header Content-MD5, and the names of queue directories.
std::string md5(std::string_view bytes);

// HKDF-SHA256 (RFC 5869).
Secret derive_key(std::string_view material, std::string_view salt, std::string_view purpose);

// Cost parameters of scrypt (RFC 7914), which set its time and its 128 * n * r bytes of memory. The
// defaults apply to new passwords, and follow OWASP's recommendation.
struct ScryptCost {
    std::uint64_t n = 131072;
    std::uint64_t r = 8;
    std::uint64_t p = 1;
};
Secret stretch_password(std::string_view password, std::string_view salt, const ScryptCost& cost);

// X25519 key agreement (RFC 7748): derives a shared secret from the peer's 32-byte public key.
std::string public_key_of(const Secret& own);
Secret agree(const Secret& own, std::string_view public_key);

// AES-256-GCM with one key. Not thread-safe.
class AuthenticatedCipher {
public:
    static constexpr std::size_t nonce_size = 12;
    static constexpr std::size_t tag_size = 16;

    explicit AuthenticatedCipher(const Secret& key);
    ~AuthenticatedCipher();
    AuthenticatedCipher(AuthenticatedCipher&&) noexcept;
    AuthenticatedCipher& operator=(AuthenticatedCipher&&) noexcept;

    // Writes the ciphertext and its tag to `sealed`, which must be large enough. Never reuse a
    // nonce. `context` is authenticated but not encrypted; open() needs the same value.
    void seal(std::string_view nonce, std::string_view context, std::string_view text,
              char* sealed);
    // Decrypts into `text`, which has the size of `sealed` without its tag. Returns false if
    // authentication with this key, nonce and context fails; `text` must not be used then.
    bool open(std::string_view nonce, std::string_view context, std::string_view sealed,
              char* text);

private:
    struct Contexts;
    std::unique_ptr<Contexts> contexts_;
};

}  // namespace hot_backup
