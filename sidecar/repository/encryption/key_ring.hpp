// The keys that open an encrypted repository: docs/internals/format.md, "keys/ring".
//
// The files are encrypted with master keys. Each key that opens the repository, a key file's or a
// password, has them here in a form that only it can read. What is written here is no secret.
//
// A new master key reaches all of them although only one is at hand: each has a public key. It is
// tied to the master key before it, so that nobody can slip in one of their own who had none.
//
// The ring is in two files, which are the same. Each is replaced as a whole, one after the other:
// whatever happens, one of them is whole, and opens.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/encryption/master_keys.hpp"
#include "sidecar/storage/file_system.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// How a password becomes a key.
struct PasswordRecipe {
    std::string salt;
    ScryptCost cost;
};

// What opens a repository, once it is at hand.
struct OpeningKey {
    Secret secret;
    std::optional<PasswordRecipe> password;  // none: it is that of a key file
};

// Of the canonical form of a password (password.hpp), with a salt of its own.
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
        std::string from;  // a public key; empty: it was wrapped by who had the key itself
        std::string nonce;
        std::string sealed;
    };
    std::vector<Wrapped> masters;  // by their numbers
};

class KeyRing {
public:
    struct Opened {
        std::string name;  // of the key
        MasterKeys masters;
    };

    // Of a new repository: with a master key, and this key that opens it.
    explicit KeyRing(const OpeningKey& first);
    // Error damaged: neither file can be read. `keys` is the repository's directory of that name.
    KeyRing(FileSystem& file_system, const Path& keys);

    const std::vector<RingKey>& keys() const noexcept { return keys_; }
    // What is wrong with one of the two files; empty when both are the same.
    const std::string& problem() const noexcept { return problem_; }

    // Nothing when the key is none of this ring.
    std::optional<Opened> open(const Secret& secret) const;
    std::optional<Opened> open_with_password(std::string_view password) const;
    bool has_password() const;

    // Returns its name. Error failed: it is there.
    std::string add(const OpeningKey& key, const MasterKeys& masters);
    // The key is there, and is not the last one.
    void remove(std::string_view name);
    // Makes a new master key, for all keys.
    void rotate(MasterKeys& masters);

    // Durable when this returns.
    void write(FileSystem& file_system, const Path& keys);

private:
    KeyRing() = default;

    static KeyRing read(FileSystem& file_system, const Path& file);
    std::string text() const;

    std::vector<RingKey> keys_;
    std::uint64_t change_ = 0;  // counts them: of two files the one with more is the newer
    std::string problem_;
};

}  // namespace hot_backup
