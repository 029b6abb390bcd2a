// How a key has the master keys in the ring: docs/internals/format.md, "keys/ring".
#pragma once

#include "sidecar/repository/encryption/key_ring.hpp"

namespace hot_backup {

// The pair of keys that belongs to a key: its public one is in the ring.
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

// For who has the key itself.
RingKey::Wrapped wrap_master(const KeyPairOfKey& key, std::uint32_t number, const Secret& master);
// For who only has its public one, and the master key before this one.
RingKey::Wrapped wrap_master(const std::string& public_key, std::uint32_t number,
                             const Secret& master, const Secret& before);
// All that the key has in the ring. Error damaged: one of them was not wrapped by who may.
MasterKeys unwrap_masters(const RingKey& key, const KeyPairOfKey& pair);

}  // namespace hot_backup
