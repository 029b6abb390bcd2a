// Key wrapping: encrypts master keys for a key in the ring. docs/internals/format.md, "keys/ring".
#pragma once

#include "sidecar/repository/encryption/key_ring.hpp"

namespace hot_backup {

// The key pair derived from a secret. Its public key is stored in the ring.
class KeyPairOfKey {
public:
    explicit KeyPairOfKey(const Secret& secret);

    const Secret& secret() const noexcept { return secret_; }
    const Secret& private_key() const noexcept { return private_; }
    const std::string& public_key() const noexcept { return public_; }

private:
    Secret secret_;
    Secret private_;
    std::string public_;
};

// Wraps a master key with the secret key itself.
RingKey::Wrapped wrap_master(const KeyPairOfKey& key, std::uint32_t number, const Secret& master);
// Wraps a master key using only the recipient's public key and the previous master key.
RingKey::Wrapped wrap_master(const std::string& public_key, std::uint32_t number,
                             const Secret& master, const Secret& before);
// Unwraps all master keys of `key`. Error damaged: one was not wrapped by a key holder.
MasterKeys unwrap_masters(const RingKey& key, const KeyPairOfKey& pair);

}  // namespace hot_backup
