// Detects a key ring that was replaced by an older one, which would undo `key remove` and
// `key rotate`: new backups would be encrypted with a master key that a removed key can read.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

class OutdatedRing : public Error {
public:
    using Error::Error;
};

// OutdatedRing: repository.json or the newest manifest has a master key that the ring lacked when
// the repository was opened. Writers call it with the lock held, so that no rotation can follow.
void throw_if_ring_is_outdated(const Repository& repository);

}  // namespace hot_backup
