#include "sidecar/diagnostics/check_keys.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/ring_rollback.hpp"

namespace hot_backup {

void check_keys(const Repository& repository) {
    if (!repository.master_keys()) {
        return;
    }
    throw_if_ring_is_outdated(repository);
    const KeyRing ring(repository.file_system(), repository.keys());
    if (!ring.problem().empty()) {
        throw Error(ErrorCode::damaged,
                    "only one of the two key ring files is intact: " + ring.problem(),
                    "`rabbitmq-hot-backup key rotate` rewrites both. Then check the storage.");
    }
}

}  // namespace hot_backup
