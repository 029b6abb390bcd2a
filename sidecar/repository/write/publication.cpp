#include "sidecar/repository/write/publication.hpp"

#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/verify.hpp"
#include "sidecar/storage/object/cache_control.hpp"

namespace hot_backup {

void confirm_publication(const Repository& repository, const Lock& lock,
                         const std::string& manifest_id) {
    if (!is_in_store(repository.directory())) {
        return;
    }
    try {
        lock.throw_unless_still_held();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::locked) {
            refresh_listing(repository.file_system(), repository.directory());
            // The new holder may have copied the same backup, which must then stay.
            if (repository.has_manifest(manifest_id) &&
                !verify_backup(repository, manifest_id).whole()) {
                repository.file_system().remove(repository.manifest_path(manifest_id));
            }
        }
        throw;
    }
}

}  // namespace hot_backup
