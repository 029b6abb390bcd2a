#include "sidecar/repository/ring_rollback.hpp"

#include "sidecar/repository/encryption/encrypted_block.hpp"

#include <array>

namespace hot_backup {
namespace {

// Earlier versions rotated without recording it in repository.json.
bool newest_manifest_has_unknown_master(const Repository& repository) {
    const auto ids = repository.list_manifests();
    try {
        if (!ids.empty()) {
            std::array<char, 1> first{};
            repository.file_system()
                .open(repository.manifest_path(ids.back()), OpenMode::cached)
                ->read_at(0, first);
        }
    } catch (const UnknownMasterKey&) {
        return true;
    } catch (const Error& error) {
        // A damaged manifest says nothing about the ring, and must not stop the next backup.
        if (!is_damage(error) && error.code() != ErrorCode::not_found) {
            throw;
        }
    }
    return false;
}

}  // namespace

void throw_if_ring_is_outdated(const Repository& repository) {
    const auto& masters = repository.master_keys();
    if (!masters) {
        return;
    }
    const auto recorded = repository.recorded_master_id();
    if ((!recorded.empty() && !has_master(*masters, recorded)) ||
        newest_manifest_has_unknown_master(repository)) {
        throw OutdatedRing(
            ErrorCode::failed,
            "the key ring of repository " + repository.directory().string() +
                " is outdated: it lacks the newest master key",
            "If the key was just rotated, try again. Otherwise keys/ was rolled back and "
            "removed keys work again: restore the current keys/, or copy the readable "
            "backups into a new repository.");
    }
}

}  // namespace hot_backup
