// The keys that open an encrypted repository: docs/internals/format.md, "keys/ring".
//
// Files are encrypted with master keys. The ring stores them wrapped separately for each key (key
// file or password) that opens the repository. The ring itself is not secret.
//
// Each key has a public key, so one key suffices to wrap a new master key for all. The wrapping is
// bound to the previous master key, so nobody can inject a master key without holding that one.
//
// The ring is stored in two identical files, replaced atomically one after the other, so one of
// them is always intact and usable.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/encryption/master_keys.hpp"
#include "sidecar/storage/file_system.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Key derivation parameters for a password.
struct PasswordRecipe {
    std::string salt;
    ScryptCost cost;
};

// A secret that opens a repository.
struct OpeningKey {
    Secret secret;
    std::optional<PasswordRecipe> password;  // none: the secret is from a key file
};

// Derives a key from a canonical password (password.hpp) and a fresh salt.
OpeningKey new_password_key(std::string_view password);
// The name that this key has in every ring.
std::string key_name(const Secret& secret);

struct RingKey {
    std::string name;  // eight hexadecimal digits: the beginning of its public key's digest
    Timestamp created;
    std::string public_key;
    std::optional<PasswordRecipe> password;  // none: a key file

    struct Wrapped {
        std::uint32_t master = 0;
        std::string from;  // a public key; empty: wrapped with the secret key itself
        std::string nonce;
        std::string sealed;
    };
    std::vector<Wrapped> masters;  // ordered by master key number
};

class KeyRing {
public:
    struct Opened {
        std::string name;  // of the key
        MasterKeys masters;
    };

    // Creates the ring of a new repository, with one master key wrapped for `first`.
    explicit KeyRing(const OpeningKey& first);
    // Loads the ring from the repository's keys/ directory. Error damaged: both files unreadable.
    KeyRing(FileSystem& file_system, const Path& keys);

    const std::vector<RingKey>& keys() const noexcept { return keys_; }
    // Describes a problem with one of the two ring files; empty if they are identical.
    const std::string& problem() const noexcept { return problem_; }

    // Unwraps the master keys. Returns nothing if the key is not in this ring.
    std::optional<Opened> open(const Secret& secret) const;
    std::optional<Opened> open_with_password(std::string_view password) const;
    bool has_password() const;

    // Adds a key and returns its name. Error failed: it is already in the ring.
    std::string add(const OpeningKey& key, const MasterKeys& masters);
    // Removes a key, which must exist and must not be the only one.
    void remove(std::string_view name);
    // Creates a new master key and wraps it for every key.
    void rotate(MasterKeys& masters);

    // Durable when this returns.
    void write(FileSystem& file_system, const Path& keys);

private:
    KeyRing() = default;

    static KeyRing read(FileSystem& file_system, const Path& file);
    std::string text() const;

    std::vector<RingKey> keys_;
    std::uint64_t change_ = 0;  // revision counter: the file with the higher value is newer
    std::string problem_;
};

}  // namespace hot_backup
