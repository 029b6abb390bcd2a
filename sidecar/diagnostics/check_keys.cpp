#include "sidecar/diagnostics/check_keys.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/ring_rollback.hpp"

namespace hot_backup {

void check_keys(const Repository& repository) {
    if (!repository.master_keys()) {
        return;
    }
    const KeyRing ring(repository.file_system(), repository.keys());
    // A reader holds no lock, so the master key may have been rotated since it opened the ring.
    const bool was_rotated = ring.keys().front().masters.size() > repository.master_keys()->size();
    if (!was_rotated) {
        throw_if_ring_is_outdated(repository);
    }
    if (!ring.problem().empty()) {
        throw Error(ErrorCode::damaged,
                    "only one of the two key ring files is intact: " + ring.problem(),
                    "`rabbitmq-hot-backup key rotate` rewrites both. Then check the storage.");
    }
}

}  // namespace hot_backup
